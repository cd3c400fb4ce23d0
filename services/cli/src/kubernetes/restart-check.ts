import type { RestartCheck } from '../local-cluster/rolling-restart.ts';
import type { Kubectl, KubectlError } from './kubectl.ts';
import type { Node, NodeSet } from './nodes.ts';

/** Returns the response of `/v1/can-restart`, or the reason why there is none. */
export type AskNode = (node: Node) => Promise<RestartCheck | string>;

const prelude = `
const url = 'http://127.0.0.1:' + process.argv[1];
const fail = (text) => { console.error(text); process.exit(1); };
setTimeout(fail, 15000, 'no response on the HTTP port').unref();`;

/** Runs a script with the `url` of a node's HTTP port in the node's pod, because NetworkPolicies close that port. */
export function runScript(kubectl: Kubectl, { name, role, pod }: Node, code: string): Promise<string | KubectlError> {
  const ports = pod?.spec.containers.find((each) => each.name === role)?.ports;
  const port = ports?.find((each) => each.name === 'http')?.containerPort;
  return kubectl.attempt(['exec', name, '-c', role, '--', 'node', '-e', prelude + code, `${port}`]);
}

/** Only the broker's token reveals the reasons. */
const script = `
const file = process.env.ADMIN_TOKEN_FILE ?? '/data/broker/admin.token';
const headers = fs.existsSync(file) ? { authorization: 'Bearer ' + fs.readFileSync(file, 'utf8').trim() } : {};
http.get(url + '/v1/can-restart', { headers }, (reply) => reply.pipe(process.stdout))
  .on('error', (error) => fail(error.message));`;

export function askInPod(kubectl: Kubectl): AskNode {
  return async (node) => {
    const output = await runScript(kubectl, node, script);
    try {
      if (typeof output !== 'string') throw output;
      return JSON.parse(output);
    } catch (error) {
      return `${node.name} does not respond: ${(error as Error).message.split('\n')[0]}`;
    }
  };
}

/** Returns one of `candidates` that is safe to stop, preferably not the leader, or else the reason why none is. */
export async function safeToStop(
  { set, nodes }: NodeSet,
  candidates: readonly Node[],
  ask: AskNode,
): Promise<Node | string> {
  const unready = nodes.filter(({ state }) => state !== 'ready');
  const possible = candidates.filter((node) => unready.every((each) => each === node));
  if (possible.length === 0) return unready.map(({ description }) => description).join('; ');
  if ((set.status?.availableReplicas ?? 0) < nodes.length - unready.length)
    return `a pod of ${set.metadata.name} has been ready for less than minReadySeconds`;
  // All nodes must respond, because the pods of a lost machine appear ready for most of a minute.
  const responses = await Promise.all(nodes.map(ask));
  const silence = responses.find((response) => typeof response === 'string');
  if (silence !== undefined) return silence;
  const checks = possible.map((node) => ({ ...(responses[nodes.indexOf(node)] as RestartCheck), node }));
  const safe = checks.filter(({ canRestart }) => canRestart);
  const chosen = safe.findLast(({ isLeader, isController }) => !isLeader && !isController) ?? safe[0];
  return chosen?.node ?? `${checks[0]?.node.name} is not safe to stop: ${checks[0]?.reasons.join('; ')}`;
}
