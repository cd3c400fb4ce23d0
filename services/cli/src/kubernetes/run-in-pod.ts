import type { Kubectl } from './kubectl.ts';
import { type Container, nodeNamed, readNodeSets, stoppedContainer } from './nodes.ts';

/** Runs `naru` in the pod of a running or stopped node, with that node's `--config` and `--override` flags. */
export async function runInPod(kubectl: Kubectl, name: string, words: readonly string[]): Promise<number> {
  const { role, pod, state } = nodeNamed(await readNodeSets(kubectl), name);
  const script = scriptFor(pod?.spec.containers.find((each) => each.name === role));
  const container = state === 'stopped' ? stoppedContainer : role;
  // Only add-user reads its input. kubectl would otherwise consume the rest of a script that is piped into a shell.
  const input = words[0] === 'add-user' ? ['--stdin'] : [];
  return kubectl.attach(['exec', name, '-c', container, ...input, '--', 'sh', '-c', script, 'sh', ...words]);
}

/** The shell replaces `$(NAME)` as the kubelet does, so that the values, which may be secret, stay in the pod. */
export function scriptFor(container: Container | undefined): string {
  const args = (container?.args ?? []).map((argument) => {
    const escaped = argument.replace(/\$\$|\$\(([A-Za-z_]\w*)\)|[$`"\\]/g, (match, variable: string | undefined) =>
      variable === undefined ? `\\${match[0]}` : `\${${variable}-\\${match}}`,
    );
    return `"${escaped}"`;
  });
  // The volume is the only writable place.
  return `TMPDIR=/data exec naru "$@" ${args.join(' ')}`;
}
