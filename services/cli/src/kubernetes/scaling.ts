// Kubernetes deletes the pods beyond `replicas` at once, whatever the update strategy and the disruption budget say.
import { CommandError } from '../command.ts';
import { kubectlCommand, naruCommand } from './advice.ts';
import type { Kubectl } from './kubectl.ts';
import { idOf, type NodeSet, readNodeSet, usualCoordinators } from './nodes.ts';
import { assignedBrokers, hasReplicas, toolArguments } from './partitions.ts';
import { scriptFor } from './run-in-pod.ts';
import { patch } from './update-strategy.ts';
import { report, type Target, waitUntil } from './waiting.ts';

/** Refuses a count that leaves out a broker with replicas, also if its pod has already been removed (row 112). */
export async function checkBrokerCount(kubectl: Kubectl, { set, nodes }: NodeSet, count: number): Promise<void> {
  if (count === 0 && set.spec.replicas > 0)
    throw new CommandError(
      'a count of 0 stops all brokers. To shut the cluster down, also set that of the coordinators to 0',
    );
  const leaving = nodes.filter((node) => idOf(node) > count);
  // A broken cluster receives its correction first, and is verified afterwards.
  if (leaving.length === 0 && nodes.some(({ state }) => state !== 'ready')) return;
  const answers = await Promise.all(leaving.map((node) => hasReplicas(kubectl, node)));
  const assigned = await assignedBrokers(kubectl, nodes);
  const found = [
    ...leaving.filter((_, index) => answers[index]).map(idOf),
    ...(Array.isArray(assigned) ? assigned : []),
  ];
  const ids = [...new Set(found)].filter((id) => id > count).sort((a, b) => a - b);
  if (ids.length > 0) {
    throw new CommandError(
      `the count of brokers is ${count}, but there are replicas on broker ${ids.join(' and ')}. ` +
        `Raise the count to ${ids.at(-1)}, or move the replicas first:` +
        kubectlCommand(kubectl, ...toolArguments(nodes, 'drain', ...ids.map(String))),
    );
  }
  const unknown = leaving.find((node, index) => answers[index] === undefined && idOf(node) <= set.spec.replicas);
  if (unknown === undefined || Array.isArray(assigned)) return;
  throw new CommandError(
    `${unknown.name} would be removed, and may have replicas: ${assigned.message}\n` +
      `Keep the count at ${set.spec.replicas} until the cluster works. ` +
      "If the brokers are certainly empty, 'kubectl scale' removes them without this check.",
  );
}

/** Refuses a count that differs from the members of the quorum. */
export async function checkCoordinatorCount(kubectl: Kubectl, running: NodeSet, count: number): Promise<void> {
  const { replicas } = running.set.spec;
  // The tool takes memory in a coordinator's container, so an ordinary rollout does without it.
  if (replicas === 0 || (count === usualCoordinators && replicas === count)) return;
  const members = await readMembers(kubectl, running);
  const highest = members === undefined ? replicas : Math.max(...members);
  if (count === highest) return;
  // The usual count undoes a mistake, but two new nodes could outvote a single member.
  if (count > highest && count === usualCoordinators && members?.length !== 1) return;
  const removals = (members ?? [])
    .filter((id) => id > count)
    .map((id) => naruCommand(kubectl, 'run', 'naru-coordinator-1', '--', 'coordinator', 'remove', `${id}`));
  const alternative =
    removals.length > 0
      ? `To run with fewer voters, which tolerate fewer failures, remove them from the quorum first:${removals.join('')}`
      : count > highest
        ? 'The manifests cannot add a voter to a running cluster.'
        : 'A voter can be removed only while the quorum has a leader.';
  throw new CommandError(
    `the count of coordinators is ${count}, but the cluster has ${highest}. Set the count to ${highest}. ${alternative}`,
  );
}

/** Returns undefined unless the quorum has a leader. */
async function readMembers(kubectl: Kubectl, { nodes }: NodeSet): Promise<number[] | undefined> {
  for (const { name, role, pod } of nodes.filter(({ state }) => state === 'ready')) {
    const script = scriptFor(pod?.spec.containers.find((each) => each.name === role));
    const text = await kubectl.attempt(['exec', name, '-c', role, '--', 'sh', '-c', script, 'sh', role, 'status']);
    if (typeof text === 'string') return text.match(/(?<=^coordinator )\d+(?= )/gm)?.map(Number);
  }
  return undefined;
}

/** Removes the brokers beyond `count` one at a time. A broker that was not drained may receive replicas meanwhile. */
export async function removeBrokers(target: Target, running: NodeSet, count: number): Promise<void> {
  const { kubectl } = target;
  for (let id = running.set.spec.replicas; id > count; id -= 1) {
    const brokers = await readNodeSet(kubectl, 'broker');
    if (id < running.set.spec.replicas) await checkBrokerCount(kubectl, brokers, count);
    await patch(kubectl, brokers.set, { spec: { replicas: id - 1 } });
    const name = `naru-broker-${id}`;
    const unregister = kubectlCommand(
      kubectl,
      ...toolArguments(brokers.nodes, 'kafka-cluster', 'unregister', `--id=${id}`),
    );
    report(`removing ${name}, whose volume remains. After the rollout, unregister it:${unregister}`);
    // The pod of a lost machine stays until its node is deleted.
    if (!brokers.nodes.some((node) => node.name === name && node.state === 'ready')) continue;
    await waitUntil(target, async () =>
      (await kubectl.get('pod', name)).length > 0 ? `${name} is terminating` : undefined,
    );
  }
}
