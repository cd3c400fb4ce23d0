import { existsSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { kubernetes } from '../../../../scripts/ci/programs.ts';
import { lastingPath, outsideRun } from '../../../harness/guardian/run.ts';
import { Unavailable } from '../../../harness/installed.ts';
import { isInstalled, lastLine, Program, type RunOptions, run } from '../../../harness/processes.ts';

export const cache = process.env.NARU_KUBE_CACHE ?? lastingPath('naru-kubernetes');
// cluster.sh would otherwise look in the temporary directory of this run.
process.env.NARU_KUBE_CACHE = cache;
/** Keeps the cluster, its image and the pods of the last scenario for the next run. */
export const isKept = process.env.NARU_KUBE_KEEP === 'true';
const script = join(import.meta.dirname, 'cluster.sh');

export type Family = 'IPv4' | 'IPv6';

/** A Kubernetes in which the tests may delete pods and drain nodes. */
export interface Cluster {
  /** A command that runs its arguments with a kubeconfig that has only this cluster. */
  readonly entrance: readonly [string, ...string[]];
  load(imageArchive: string): Promise<unknown>;
}

/** Returns the standard output. Throws if the program fails. */
export async function must(program: string, argv: readonly string[], options: RunOptions = {}): Promise<string> {
  const { status, stdout, stderr } = await run(program, argv, { timeoutMs: 1_200_000, ...options });
  if (status !== 0) throw new Error(`${program} ${argv.join(' ')}: ${(stderr || stdout).slice(-2_000)}`);
  return stdout;
}

/** Runs a command of cluster.sh. */
export function control(...argv: readonly string[]): Promise<string> {
  return must(script, argv);
}

/** Returns the cluster that the variables name, if any. It never reads `KUBECONFIG` or a current context. */
export async function namedCluster(variables: NodeJS.ProcessEnv): Promise<Cluster | undefined> {
  const { NARU_KUBE_CONFIG: file, NARU_KUBE_CONTEXT: context, NARU_KUBE_LOAD: load } = variables;
  if ([file, context, load].every((value) => value === undefined)) return undefined;
  if (!file || !context || !load)
    throw new Error('to name a disposable cluster, set all of NARU_KUBE_CONFIG, NARU_KUBE_CONTEXT and NARU_KUBE_LOAD');
  const extract = ['config', 'view', '--minify', '--flatten', `--kubeconfig=${file}`, `--context=${context}`];
  const text = await must('kubectl', extract);
  const folder = mkdtempSync(join(tmpdir(), 'naru-kubeconfig-'));
  writeFileSync(join(folder, 'config'), text);
  const settings = [`KUBECONFIG=${folder}/config`, `KUBECACHEDIR=${folder}/cache`];
  return {
    entrance: ['env', ...settings],
    load: (archive) => must('env', [...settings, 'sh', '-c', `${load} "$0"`, archive]),
  };
}

let preparation: Promise<void> | undefined;

/** Starts the cluster of cluster.sh, unless it is running. */
export async function ownCluster(family: Family): Promise<Cluster> {
  preparation ??= prepareMachine();
  await preparation;
  const isRunning = existsSync(join(cache, 'run', family)) && (await run(script, ['hub', 'true'])).status === 0;
  if (!isRunning) {
    await control('down');
    await control('up', family);
  }
  return { entrance: [script, 'hub'], load: (archive) => control('load', archive) };
}

async function prepareMachine(): Promise<void> {
  await requirePrograms(kubernetes);
  await claimCluster();
  await control('install').catch((error: Error) => {
    throw new Unavailable(`Kubernetes cannot be installed: ${lastLine(error.message)}`);
  });
  if (!isKept) await control('down');
}

/** Throws `Unavailable` unless the machine has these programs, and can create namespaces. */
export async function requirePrograms(programs: readonly string[]): Promise<void> {
  for (const program of programs) {
    if (await isInstalled(program)) continue;
    throw new Unavailable(`${program} is not installed; tests/deploy/kubernetes/README.md lists the packages`);
  }
  const { status, stderr } = await run('unshare', ['--mount', '--net', 'true']);
  if (status !== 0) throw new Unavailable(`namespaces cannot be created, which needs root: ${lastLine(stderr)}`);
}

/** A process in its own session holds the lock. It deletes the cluster when this process ends in any way. */
async function claimCluster(): Promise<void> {
  mkdirSync(cache, { recursive: true });
  const keep = ['sh', '-c', 'echo locked; read -r _; "$0" down > /dev/null 2>&1', isKept ? 'true' : script];
  const keeper = new Program('setsid', ['flock', '--timeout', '90', join(cache, 'lock'), ...keep], { env: outsideRun });
  await keeper
    .waitUntilReady('flock', () => keeper.stdout !== '', 120_000)
    .catch((cause) => {
      throw new Error(`another run is using the cluster in ${cache}; wait for it, or set NARU_KUBE_CACHE`, { cause });
    });
  keeper.child.unref();
  for (const stream of keeper.child.stdio) (stream as Socket).unref();
}
