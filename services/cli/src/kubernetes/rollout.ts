import { CommandError } from '../command.ts';
import { naruCommand, whileInterruptible } from './advice.ts';
import { dueKustomization, followApplyJob, isApplyJob, runApplyJob } from './apply-job.ts';
import { ChangeCheck, type Consent } from './change-check.ts';
import type { Kubectl, KubernetesObject } from './kubectl.ts';
import { applyManifests, render, tryManifests } from './manifests.ts';
import { nextStep } from './next-step.ts';
import {
  crashError,
  deletePod,
  evictPod,
  findNodeSets,
  idleGraceSeconds,
  isNodeSet,
  type NodeSet,
  type Role,
  readNodeSets,
  type StatefulSet,
} from './nodes.ts';
import { checkSecrets, checkStorage } from './prerequisites.ts';
import { askInPod } from './restart-check.ts';
import { checkBrokerCount, checkCoordinatorCount, removeBrokers } from './scaling.ts';
import { clearTemplates } from './stopped-nodes.ts';
import { pause, resume } from './update-strategy.ts';
import { awaitPartitions, awaitService, findServices, type Service } from './verification.ts';
import { report, type Target, waitUntil } from './waiting.ts';

const restartedAt = 'kubectl.kubernetes.io/restartedAt';

interface Plan {
  /** Empty without a kustomization. */
  readonly objects: readonly KubernetesObject[];
  readonly before: readonly NodeSet[];
  readonly services: readonly Service[];
  readonly brokerCount: number;
  readonly restartsAll: boolean;
}

/** The message for a failure or an interruption at the current step. */
interface Progress {
  state: string;
  /** The command that finishes the work. */
  command: string;
}

/**
 * Applies a kustomization, and replaces the outdated pods one at a time. A StatefulSet cannot do that safely: it
 * ignores disruption budgets, unready pods with lower ordinals, and replicas that are not in sync.
 */
export async function rollOut(
  target: Target,
  directory: string | undefined,
  restartsAll: boolean,
  consent: Consent,
): Promise<void> {
  const progress: Progress = { state: 'Nothing was changed.', command: target.again() };
  const work = async (): Promise<void> =>
    execute(target, await check(target.kubectl, directory, restartsAll), progress, consent);
  const advice = (): string => `${progress.state} To continue, run:${progress.command}`;
  await whileInterruptible(target.kubectl, advice, work).catch((cause: Error) => {
    throw new CommandError(`${cause.message}\n${advice()}`, { cause });
  });
}

/** Compares the request with the running cluster, and changes nothing. */
async function check(kubectl: Kubectl, directory: string | undefined, restartsAll: boolean): Promise<Plan> {
  const objects = directory === undefined ? [] : await render(kubectl, directory);
  const before = await (directory === undefined
    ? readNodeSets(kubectl)
    : findNodeSets(kubectl, objects.filter(isNodeSet)));
  const stopped = before.flatMap(({ nodes }) => nodes).filter(({ state }) => state === 'stopped');
  if (stopped.length > 0) {
    const start = naruCommand(kubectl, 'start', ...stopped.map(({ name }) => name));
    throw new CommandError(`${stopped.map(({ description }) => description).join('; ')}. First run:${start}`);
  }
  const wanted = directory === undefined ? before.map(({ set }) => set) : await tryManifests(kubectl, objects, before);
  const setOf = (role: Role): StatefulSet =>
    wanted.find(({ metadata }) => metadata.name === `naru-${role}`) as StatefulSet;
  const brokerCount = setOf('broker').spec.replicas;
  // A cluster that is shut down as a whole keeps all replicas and voters on its volumes.
  const isShutdown = wanted.every(({ spec }) => spec.replicas === 0);
  for (const running of isShutdown ? [] : before) {
    const checkCount = running.role === 'broker' ? checkBrokerCount : checkCoordinatorCount;
    await checkCount(kubectl, running, setOf(running.role).spec.replicas);
  }
  if (before.length === 0) await checkStorage(kubectl, objects, wanted);
  await checkSecrets(kubectl, objects, setOf('broker'));
  return { objects, before, services: await findServices(kubectl, objects), brokerCount, restartsAll };
}

async function execute(target: Target, plan: Plan, progress: Progress, consent: Consent): Promise<void> {
  const { kubectl } = target;
  const { objects, before } = plan;
  const changeCheck = new ChangeCheck(kubectl, before, consent);
  // Otherwise Kubernetes has already made the change, and the present state may be its result.
  const isAhead =
    objects.length > 0 || plan.restartsAll || before.some(({ nodes }) => nodes.some((each) => each.isOutdated));
  await changeCheck.beforeRun(before, isAhead, plan.brokerCount === 0);
  progress.state = 'The changes may be applied in part.';
  await change(target, plan);
  const requested = await readNodeSets(kubectl);
  const [, brokers] = requested;
  const job = objects.find(isApplyJob);
  const dueJob = job === undefined ? '' : ' The Job naru-apply is still due.';
  // The templates now say which pods have yet to restart.
  progress.command = target.again({ restart: false, 'accept-damage': false });
  progress.state = `The rollout is paused.${dueJob}`;
  await replacePods(target, before, changeCheck);
  const checkUnchanged = async (): Promise<void> => {
    const current = await readNodeSets(kubectl);
    if (hasRequest(plan, current[0].set, requested[0].set) && hasRequest(plan, current[1].set, brokers.set)) return;
    Object.assign(progress, { state: 'The pods may differ from the request.', command: target.again() });
    throw new CommandError('someone else, or a tool such as Argo CD, has changed the StatefulSets during the rollout');
  };
  await checkUnchanged();
  if (plan.brokerCount === 0) return report(`All brokers are shut down.${dueJob}`);

  // The Job comes before the partitions, because its settings may be what they need.
  progress.state = `The pods are up to date.${dueJob}`;
  const due = dueKustomization(brokers.set);
  if (job !== undefined) await runApplyJob(target, job, brokers.set);
  else if (objects.length === 0 && due !== undefined) {
    progress.command = naruCommand(kubectl, 'rollout', due);
    throw new CommandError(`the Job naru-apply of ${due} is still due, so topics, users and ACLs may be missing`);
  } else if (objects.length === 0) await followApplyJob(target);

  progress.state = 'All changes are applied, but the cluster is not verified.';
  // A new cluster had no quorum with which the count could be compared.
  if (before.length === 0)
    await checkCoordinatorCount(kubectl, (await readNodeSets(kubectl))[0], requested[0].set.spec.replicas);
  await awaitPartitions(target, changeCheck);
  for (const service of plan.services) await awaitService(target, service, before.length === 0);
  await checkUnchanged();
  report('All coordinators and brokers are up to date and ready.');
}

async function change(target: Target, { objects, before, brokerCount, restartsAll }: Plan): Promise<void> {
  const { kubectl } = target;
  await clearTemplates(kubectl, before);
  // A StatefulSet that was deleted without its pods cannot be scaled.
  const brokers = before.find(({ role, set }) => role === 'broker' && set.metadata.uid !== undefined);
  if (brokers !== undefined && brokerCount > 0) await removeBrokers(target, brokers, brokerCount);
  if (objects.length > 0) await applyManifests(kubectl, objects);
  const restart = { metadata: { annotations: { [restartedAt]: new Date().toISOString() } } };
  for (const { set } of await readNodeSets(kubectl)) await pause(kubectl, set, restartsAll ? restart : {});
}

/** Whether a StatefulSet still has the requested state. A further annotation or a later restart undoes nothing. */
function hasRequest({ objects, restartsAll }: Plan, current: StatefulSet, requested: StatefulSet): boolean {
  const annotationsOf = ({ spec }: StatefulSet): Record<string, string> => spec.template.metadata?.annotations ?? {};
  const { [restartedAt]: time = '', ...annotations } = annotationsOf(requested);
  if (restartsAll && !(Date.parse(annotationsOf(current)[restartedAt] ?? '') >= Date.parse(time))) return false;
  const [now, then] = [current, requested].map((set) => {
    const { replicas, template } = set.spec;
    const values = Object.keys(annotations).map((key) => annotationsOf(set)[key]);
    return JSON.stringify([replicas, template.spec, template.metadata?.labels, values]);
  });
  return objects.length === 0 || now === then;
}

/** The time limit applies to each pod. */
async function replacePods(target: Target, before: readonly NodeSet[], changeCheck: ChangeCheck): Promise<void> {
  const { kubectl } = target;
  const oldPods = new Set(before.flatMap(({ nodes }) => nodes).map(({ pod }) => pod?.metadata.uid));
  let isDone = false;
  const takeStep = async (): Promise<string | undefined> => {
    const sets = await readNodeSets(kubectl);
    const step = await nextStep(sets, askInPod(kubectl), changeCheck.unchecked);
    if (step.kind === 'check') {
      await changeCheck.afterRestart(target, step.node);
      return undefined;
    }
    if (step.kind === 'restart' && !(await changeCheck.beforeRestart(sets, step.node))) return undefined;
    if (step.kind === 'wait') return step.reason;
    if (step.kind === 'done') {
      for (const { set } of sets) await resume(kubectl, set);
      isDone = true;
      return undefined;
    }
    // An old pod is replaced once, because its back-off lasts for minutes after the user has removed the cause.
    if (step.kind === 'fail' && !oldPods.has(step.node.pod?.metadata.uid)) throw await crashError(kubectl, step.node);
    await (step.kind === 'restart' ? evictPod(kubectl, step.node) : deletePod(kubectl, step.node, idleGraceSeconds));
    report(`restarting ${step.node.name}`);
    return undefined;
  };
  while (!isDone) await waitUntil(target, takeStep);
}
