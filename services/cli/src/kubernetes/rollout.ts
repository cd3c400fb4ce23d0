import { parseAllDocuments } from 'yaml';
import { CommandError } from '../command.ts';
import { isApplyJob, runApplyJob } from './apply-job.ts';
import type { Kubectl, KubernetesObject } from './kubectl.ts';
import { nextStep } from './next-step.ts';
import {
  crashError,
  deletePod,
  evictPod,
  findNodeSets,
  idleGraceSeconds,
  type NodeSet,
  readNodeSets,
  type StatefulSet,
  setNames,
} from './nodes.ts';
import { askInPod } from './restart-check.ts';
import { clearTemplates } from './stopped-nodes.ts';
import { pause, paused, resume } from './update-strategy.ts';
import { report, type Target, waitUntil } from './waiting.ts';

/**
 * Applies a kustomization, and replaces the outdated pods one at a time. A StatefulSet cannot do that safely: it
 * ignores disruption budgets, unready pods with lower ordinals, and replicas that are not in sync.
 */
export async function rollOut(target: Target, directory: string | undefined, restartsAll: boolean): Promise<void> {
  const { kubectl } = target;
  const objects = directory === undefined ? [] : await render(kubectl, directory);
  const before = await findNodeSets(kubectl);
  const stopped = before.flatMap(({ nodes }) => nodes).find(({ state }) => state === 'stopped');
  if (stopped !== undefined)
    throw new CommandError(`${stopped.description}; run 'naru kubernetes start ${stopped.name}' first`);
  await clearTemplates(kubectl, before);
  if (directory !== undefined) await apply(kubectl, objects);
  const restart = { metadata: { annotations: { 'kubectl.kubernetes.io/restartedAt': new Date().toISOString() } } };
  for (const { set } of await readNodeSets(kubectl)) await pause(kubectl, set, restartsAll ? restart : {});
  await replacePods(target, before).catch((cause: Error) => {
    const advice = "The rollout is paused. Remove the cause, and run 'naru kubernetes rollout' again.";
    throw new CommandError(`${cause.message}\n${advice}`, { cause });
  });
  report('All coordinators and brokers are up to date and ready.');
  for (const job of objects.filter(isApplyJob)) await runApplyJob(target, job);
}

function isNodeSet(object: KubernetesObject): object is StatefulSet {
  return object.kind === 'StatefulSet' && setNames.includes(object.metadata.name);
}

async function render(kubectl: Kubectl, directory: string): Promise<KubernetesObject[]> {
  const documents = parseAllDocuments(await kubectl.call(['kustomize', directory]));
  const objects: KubernetesObject[] = documents.map((document) => document.toJS());
  if (objects.filter(isNodeSet).length === setNames.length) return objects;
  throw new CommandError(
    `${directory} lacks the StatefulSet ${setNames.join(' or ')}; name the kustomization of a cluster, or use 'kubectl apply -k'`,
  );
}

async function apply(kubectl: Kubectl, objects: readonly KubernetesObject[]): Promise<void> {
  const items = objects.filter((each) => !isApplyJob(each)).map((each) => (isNodeSet(each) ? paused(each) : each));
  const list = { apiVersion: 'v1', kind: 'List', items };
  // kubectl continues after a rejected object. A dry run fails in a namespace that the same list would create.
  const isCheckable = !objects.some(({ kind }) => kind === 'Namespace');
  const check = isCheckable ? await kubectl.attempt(['apply', '--dry-run=server', '-f', '-'], list) : '';
  if (typeof check !== 'string') throw new CommandError(`${check.message}\nNothing was changed.`);
  report((await kubectl.call(['apply', '-f', '-'], list)).trimEnd());
}

/** The time limit applies to each pod. */
async function replacePods(target: Target, before: readonly NodeSet[]): Promise<void> {
  const { kubectl } = target;
  const oldPods = new Set(before.flatMap(({ nodes }) => nodes).map(({ pod }) => pod?.metadata.uid));
  let isDone = false;
  const takeStep = async (): Promise<string | undefined> => {
    const sets = await readNodeSets(kubectl);
    const step = await nextStep(sets, askInPod(kubectl));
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
