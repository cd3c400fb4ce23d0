// A StatefulSet restarts every pod that ends. A stopped node is therefore a pod whose first init container waits, with
// the node's image, settings and volumes. The template has this container only until the pod has been created.
import { CommandError } from '../command.ts';
import type { Kubectl } from './kubectl.ts';
import {
  type Container,
  crashError,
  deletePod,
  idleGraceSeconds,
  type Node,
  type NodeSet,
  nodeNamed,
  type Role,
  readNodeSet,
  readNodeSets,
  stoppedContainer,
} from './nodes.ts';
import { askInPod, safeToStop } from './restart-check.ts';
import { pause, resume } from './update-strategy.ts';
import { report, type Target, waitUntil } from './waiting.ts';

/** Waits only in the pods that its arguments name, because other pods may be created from the same template. */
const waitScript = `trap 'exit 143' TERM
for pod; do [ "$pod" != "$HOSTNAME" ] || { echo "stopped until: naru kubernetes start $pod"; sleep infinity & wait; exit 1; }; done`;

export async function stopNodes(target: Target, names: readonly string[], isForced: boolean): Promise<void> {
  const { kubectl } = target;
  const sets = await readNodeSets(kubectl);
  const nodes = names.map((name) => nodeNamed(sets, name));
  const concerned = sets.filter(({ role }) => nodes.some((node) => node.role === role));
  if (!isForced) for (const { role } of concerned) await refuseUnsafeStop(target, role, names);
  for (const each of concerned) await pause(kubectl, each.set, templateThatStops(each, names));
  // Brokers stop first, because their shutdown needs the coordinators.
  for (const { role } of concerned.toReversed()) {
    await waitUntil(target, async () => {
      const set = await readNodeSet(kubectl, role);
      const left = set.nodes.filter((node) => names.includes(node.name) && !hasStopped(node));
      const running = left.filter(({ state }) => state !== 'absent' && state !== 'stopped');
      if (set.isObserved) await Promise.all(running.map((node) => stopPod(kubectl, node)));
      return left.length === 0 ? undefined : `the container '${stoppedContainer}' of ${left[0]?.name} does not run yet`;
    });
  }
  await clearTemplates(kubectl, await readNodeSets(kubectl));
  for (const name of names) report(`${name} is stopped`);
}

async function refuseUnsafeStop(target: Target, role: Role, names: readonly string[]): Promise<void> {
  const { kubectl } = target;
  const refusal = (reason: string): CommandError => new CommandError(`${reason}; add --force to accept an outage`);
  await waitUntil(target, async () => {
    const set = await readNodeSet(kubectl, role);
    const serving = set.nodes.filter((node) => names.includes(node.name) && isServing(node));
    if (serving.length === 0) return undefined;
    if (serving.length > 1) throw refusal(`only one ${role} may stop at a time`);
    const verdict = await safeToStop(set, serving, askInPod(kubectl));
    if (typeof verdict !== 'string') return undefined;
    // A node that has just started catches up by itself, but one that is down may need the operator.
    if (set.nodes.every(isServing)) return `${verdict} (--force does not wait)`;
    throw refusal(verdict);
  });
}

function isServing({ state }: Node): boolean {
  return state === 'ready' || state === 'unready';
}

/** The pod offers its shell, unless it has no machine on which it could run. */
function hasStopped({ state, pod }: Node): boolean {
  const isUnscheduled = pod?.status.conditions?.some(
    ({ type, status }) => type === 'PodScheduled' && status === 'False',
  );
  const own = pod?.status.initContainerStatuses?.find(({ name }) => name === stoppedContainer);
  return state === 'stopped' && (isUnscheduled === true || own?.state.running !== undefined);
}

function templateThatStops({ role, set }: NodeSet, names: readonly string[]): object {
  const { containers, initContainers = [] } = set.spec.template.spec;
  const { ports, lifecycle, startupProbe, livenessProbe, readinessProbe, ...shared } = containers.find(
    ({ name }) => name === role,
  ) as Container;
  const container = { ...shared, name: stoppedContainer, command: ['sh', '-c', waitScript, 'sh'], args: names };
  const order = [...new Set([stoppedContainer, ...initContainers.map(({ name }) => name)])].map((name) => ({ name }));
  return { spec: { initContainers: [container], '$setElementOrder/initContainers': order } };
}

async function stopPod(kubectl: Kubectl, node: Node): Promise<void> {
  // This file keeps the hook before-stop.mjs from waiting. A container that does not run has no hook.
  await kubectl.attempt(['exec', node.name, '-c', node.role, '--', 'touch', '/dev/shm/cluster-stops']);
  await deletePod(kubectl, node, isServing(node) ? undefined : idleGraceSeconds);
}

/** Removes the container from the templates, also if an interrupted command has left it there. */
export async function clearTemplates(kubectl: Kubectl, sets: readonly NodeSet[]): Promise<void> {
  for (const { set } of sets) {
    if (set.spec.template.spec.initContainers?.some(({ name }) => name === stoppedContainer))
      await pause(kubectl, set, { spec: { initContainers: [{ name: stoppedContainer, $patch: 'delete' }] } });
  }
}

/** Starts the named nodes, or else all stopped nodes, and waits until they are ready. */
export async function startNodes(target: Target, given: readonly string[]): Promise<void> {
  const { kubectl } = target;
  const before = await readNodeSets(kubectl);
  const stopped = before.flatMap(({ nodes }) => nodes).filter(({ state }) => state === 'stopped');
  const names = (given.length > 0 ? given.map((name) => nodeNamed(before, name)) : stopped).map(({ name }) => name);
  await clearTemplates(kubectl, before);
  await waitUntil(target, async () => {
    const sets = await readNodeSets(kubectl);
    if (!sets.every(({ isObserved }) => isObserved)) return 'Kubernetes has not processed the StatefulSets yet';
    const left = names.map((name) => nodeNamed(sets, name)).filter(({ state }) => state !== 'ready');
    for (const node of left) if (node.state === 'stopped') await deletePod(kubectl, node, idleGraceSeconds);
    for (const node of left) if (node.state === 'crashing') throw await crashError(kubectl, node);
    if (left.length > 0) return left[0]?.description;
    for (const { set, nodes } of sets) if (!nodes.some(({ isOutdated }) => isOutdated)) await resume(kubectl, set);
    return undefined;
  });
  report(names.map((name) => `${name} is ready`).join('\n') || 'No node is stopped.');
}
