import { CommandError } from '../command.ts';
import { kubectlCommand } from './advice.ts';
import { asKubectlError, type KubernetesObject } from './kubectl.ts';
import type { StatefulSet } from './nodes.ts';
import { patch } from './update-strategy.ts';
import { report, type Target, waitUntil } from './waiting.ts';

/** The Job of `deploy/k8s/components/apply`. */
const name = 'naru-apply';
/** Names the kustomization until its Job has succeeded. A plain `kubectl apply` removes it, and creates the Job. */
const dueAnnotation = 'naru/job-due';
const remove = ['delete', 'job', name, '--ignore-not-found', '--cascade=foreground'];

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
  await kubectl.call(remove);
  // The cluster is ready, so retries would only delay the report of a mistake in the file.
  await kubectl.call(['create', '-f', '-'], { ...job, spec: { ...job.spec, backoffLimit: 0 } });
  const { hasSucceeded, log } = await outcomeOf(target);
  await kubectl.call(remove);
  if (!hasSucceeded) throw new CommandError(log);
  report(log);
  await patch(kubectl, brokers, { metadata: { annotations: { [dueAnnotation]: null } } });
}

/** Follows a Job that `kubectl apply`, Argo CD or Flux has created, and leaves it to its owner. */
export async function followApplyJob(target: Target): Promise<void> {
  const { kubectl } = target;
  const jobs = await kubectl.get('job', name).catch((error: unknown) => {
    if (!asKubectlError(error).message.includes('(Forbidden)')) throw error;
    return [];
  });
  if (jobs.length === 0) return report('Without a kustomization, no topics, users or ACLs were applied.');
  const { hasSucceeded, log } = await outcomeOf(target);
  if (hasSucceeded) return report(log);
  throw new CommandError(
    `${log}\nDelete the Job, and apply the corrected manifests:${kubectlCommand(kubectl, ...remove)}`,
  );
}

async function outcomeOf(target: Target): Promise<{ hasSucceeded: boolean; log: string }> {
  const { kubectl } = target;
  let end: string | undefined;
  await waitUntil(target, async () => {
    const [job] = await kubectl.get<Job>('job', name);
    if (job === undefined) throw new CommandError(`the Job ${name} was deleted before its result was known`);
    end = job.status?.conditions?.find(
      ({ type, status }) => /^(Complete|Failed)$/.test(type) && status === 'True',
    )?.type;
    return end === undefined ? `the Job ${name} has not finished` : undefined;
  });
  // An earlier attempt may have failed only because the brokers were starting.
  const pods = await kubectl.get('pods', `--selector=job-name=${name}`, '--sort-by=.metadata.creationTimestamp');
  const output = await kubectl.attempt(['logs', pods.at(-1)?.metadata.name ?? `job/${name}`, '-c', 'apply']);
  // The commands that `naru apply` advises have the addresses and files of a pod.
  const inPod = (): string => `run:${kubectlCommand(kubectl, 'exec', 'naru-broker-1', '-c', 'broker', '--')} naru `;
  const log = typeof output === 'string' ? output.trimEnd().replaceAll('run: naru ', inPod) : output.message;
  if (end === 'Complete') return { hasSucceeded: true, log };
  const flags = [...new Set(log.match(/--allow-[a-z-]+/g))].join(' ');
  const hint = flags && `\nTo pass flags, add this to the generator of naru-apply: literals: [arguments=${flags}]`;
  return { hasSucceeded: false, log: `the Job ${name} has failed:\n${log}${hint}` };
}
