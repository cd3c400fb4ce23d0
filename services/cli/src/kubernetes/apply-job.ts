import { CommandError } from '../command.ts';
import type { KubernetesObject } from './kubectl.ts';
import { report, type Target, waitUntil } from './waiting.ts';

/** The Job of `deploy/k8s/components/apply`. */
const name = 'naru-apply';

interface Job extends KubernetesObject {
  readonly spec: object;
  readonly status?: { readonly succeeded?: number; readonly failed?: number };
}

export function isApplyJob(object: KubernetesObject): object is Job {
  return object.kind === 'Job' && object.metadata.name === name;
}

/** Runs the Job and prints its log. A Job cannot be changed, so none is left in the way of a later `kubectl apply`. */
export async function runApplyJob(target: Target, job: Job): Promise<void> {
  const { kubectl } = target;
  const remove = ['delete', 'job', name, '--ignore-not-found', '--cascade=foreground'];
  await kubectl.call(remove);
  // The cluster is ready, so retries would only delay the report of a mistake in the file.
  await kubectl.call(['create', '-f', '-'], { ...job, spec: { ...job.spec, backoffLimit: 0 } });
  let status: Job['status'];
  await waitUntil(target, async () => {
    status = (await kubectl.get<Job>('job', name))[0]?.status;
    return status?.succeeded || status?.failed ? undefined : `the Job ${name} has not finished`;
  });
  const log = (await kubectl.call(['logs', `job/${name}`, '-c', 'apply'])).trimEnd();
  await kubectl.call(remove);
  if (!status?.succeeded) throw new CommandError(`the Job ${name} has failed:\n${log}`);
  report(log);
}
