import { CommandError } from '../command.ts';
import { remark } from '../flags.ts';
import { kubectlCommand } from './advice.ts';
import { asKubectlError, isForbidden, type Kubectl, type KubernetesObject } from './kubectl.ts';
import type { Pod, StatefulSet } from './nodes.ts';
import { patch } from './update-strategy.ts';
import { report, type Target, waitUntil } from './waiting.ts';

/** The Job of `deploy/k8s/components/apply`. */
const name = 'naru-apply';
/** Names the kustomization until its Job has succeeded. A plain `kubectl apply` removes it, and creates the Job. */
const dueAnnotation = 'naru/job-due';
const deleted = `the Job ${name} was deleted before its result was known`;
const remove = ['job', name, '--ignore-not-found', '--cascade=foreground'];
/** The `backoffLimit` of the manifest. Kubernetes doubles the delay before each retry. */
const retriesMax = 6;
const firstRetryMs = 10_000;
const retryMarginMs = 30_000;

type JobState = 'absent' | 'running' | 'succeeded' | 'failed';

interface Job extends KubernetesObject {
  readonly spec: object;
  readonly status?: { readonly conditions?: readonly { readonly type: string; readonly status: string }[] };
}

export function isApplyJob(object: KubernetesObject): object is Job {
  return object.kind === 'Job' && object.metadata.name === name;
}

export function withDueJob(set: StatefulSet, directory: string): StatefulSet {
  if (set.metadata.name !== 'naru-broker') return set;
  return {
    ...set,
    metadata: { ...set.metadata, annotations: { ...set.metadata.annotations, [dueAnnotation]: directory } },
  };
}

/** Returns the kustomization of an earlier rollout whose Job has not succeeded. */
export function dueKustomization(brokers: StatefulSet): string | undefined {
  return brokers.metadata.annotations?.[dueAnnotation];
}

/** Runs the Job and prints its log. A Job cannot be changed, so none is left in the way of a later `kubectl apply`. */
export async function runApplyJob(target: Target, job: Job, brokers: StatefulSet): Promise<void> {
  const { kubectl } = target;
  await kubectl.delete(remove);
  // The cluster is ready, so retries would only delay the report of a mistake in the file.
  await kubectl.call(['create', '-f', '-'], { ...job, spec: { ...job.spec, backoffLimit: 0 } });
  const end = await awaitEnd(target, readState);
  if (end === 'absent') throw new CommandError(deleted);
  const log = await logOf(kubectl, end);
  await kubectl.delete(remove);
  if (end === 'failed') throw new CommandError(log);
  report(log);
  await patch(kubectl, brokers, { metadata: { annotations: { [dueAnnotation]: null } } });
}

/** Follows a Job that `kubectl apply`, Argo CD or Flux has created, and leaves it to its owner. */
export async function followApplyJob(target: Target): Promise<void> {
  const { kubectl } = target;
  const isReadable = await readState(kubectl).then(
    () => true,
    (error: unknown) => !isForbidden(asKubectlError(error).message),
  );
  const read = isReadable ? readState : inferState;
  if ((await read(kubectl)) === 'absent') {
    if (!isReadable)
      remark(`The Job ${name} has no pod. To verify that none is due, the permission 'get jobs' is needed.`);
    return report('Without a kustomization, no topics, users or ACLs were applied.');
  }
  const end = await awaitEnd(target, read);
  // Argo CD can delete a hook as soon as it has succeeded.
  if (end === 'absent') return remark(`WARNING: ${deleted}`);
  const log = await logOf(kubectl, end);
  if (end === 'succeeded') return report(log);
  throw new CommandError(
    `${log}\nDelete the Job, and apply the corrected manifests:${kubectlCommand(kubectl, 'delete', ...remove)}`,
  );
}

async function awaitEnd(target: Target, read: (kubectl: Kubectl) => Promise<JobState>): Promise<JobState> {
  let state: JobState = 'running';
  await waitUntil(target, async () => {
    state = await read(target.kubectl);
    return state === 'running' ? `the Job ${name} has not finished` : undefined;
  });
  return state;
}

async function readState(kubectl: Kubectl): Promise<JobState> {
  const [job] = await kubectl.get<Job>('job', name);
  if (job === undefined) return 'absent';
  const types = job.status?.conditions?.filter(({ status }) => status === 'True').map(({ type }) => type) ?? [];
  return types.includes('Complete') ? 'succeeded' : types.includes('Failed') ? 'failed' : 'running';
}

/** Uses only the pods, which every user of this command may list. The Job has failed if its next retry is overdue. */
async function inferState(kubectl: Kubectl): Promise<JobState> {
  const pods = await readPods(kubectl);
  const status = pods.at(-1)?.status;
  if (status === undefined) return 'absent';
  if (status.phase !== 'Failed') return status.phase === 'Succeeded' ? 'succeeded' : 'running';
  const endMs = Date.parse(status.containerStatuses?.[0]?.state.terminated?.finishedAt ?? '');
  const isOverdue = Date.now() > endMs + firstRetryMs * 2 ** (pods.length - 1) + retryMarginMs;
  return isOverdue || pods.length > retriesMax ? 'failed' : 'running';
}

function readPods(kubectl: Kubectl): Promise<Pod[]> {
  return kubectl.get('pods', `--selector=job-name=${name}`, '--sort-by=.metadata.creationTimestamp');
}

async function logOf(kubectl: Kubectl, end: JobState): Promise<string> {
  // An earlier attempt may have failed only because the brokers were starting.
  const pods = await readPods(kubectl);
  const output = await kubectl.attempt(['logs', pods.at(-1)?.metadata.name ?? `job/${name}`, '-c', 'apply']);
  // The commands that `naru apply` advises have the addresses and files of a pod.
  const inPod = (): string => `run:${kubectlCommand(kubectl, 'exec', 'naru-broker-1', '-c', 'broker', '--')} naru `;
  const log = typeof output === 'string' ? output.trimEnd().replaceAll('run: naru ', inPod) : output.message;
  if (end === 'succeeded') return log;
  const flags = [...new Set(log.match(/--allow-[a-z-]+/g))].join(' ');
  const hint = flags && `\nTo pass flags, add this to the generator of naru-apply: literals: [arguments=${flags}]`;
  return `the Job ${name} has failed:\n${log}${hint}`;
}
