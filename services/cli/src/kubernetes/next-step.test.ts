import { expect, test } from 'vitest';
import { nextStep } from './next-step.ts';
import type { Node, NodeSet, NodeState, Role, StatefulSet } from './nodes.ts';
import type { AskNode } from './restart-check.ts';

/** What Kubernetes shows for each true situation of a node. It cannot see the last two faults. */
const shown = {
  absent: 'absent',
  stopped: 'stopped',
  starting: 'starting',
  crashing: 'crashing',
  full: 'unready',
  healthy: 'ready',
  behind: 'ready',
  lost: 'ready',
} satisfies Record<string, NodeState>;
type Truth = keyof typeof shown;
type Case = readonly [Truth, isOutdated: boolean];

const cases = (Object.keys(shown) as Truth[]).flatMap((truth) =>
  (truth === 'absent' ? [false] : [false, true]).map((isOutdated): Case => [truth, isOutdated]),
);
const triples = cases.flatMap((a) => cases.flatMap((b) => cases.map((c) => [a, b, c])));
const healthy = (isOutdated: boolean): Case[] => Array(3).fill(['healthy', isOutdated]);

function setOf(role: Role, triple: readonly Case[], availableReplicas = 3): NodeSet {
  const nodes = triple.map(([truth, isOutdated], index): Node => {
    return { name: `${role}-${index + 1}`, role, pod: undefined, state: shown[truth], description: truth, isOutdated };
  });
  return {
    role,
    nodes,
    isObserved: true,
    set: { metadata: { name: role }, status: { availableReplicas } } as StatefulSet,
  };
}

/** A node objects only to a peer that is behind, as in a cluster whose partitions avoid the other faulty nodes. */
function decide(...sets: NodeSet[]) {
  const ask: AskNode = async (node) => {
    if (node.description === 'lost') return 'no response';
    const peers = sets.flatMap(({ nodes }) => nodes).filter((each) => each.role === node.role && each !== node);
    const reasons = peers.filter(({ description }) => description === 'behind').map(({ name }) => name);
    return { canRestart: reasons.length === 0, reasons, isController: node.name.endsWith('3') };
  };
  return nextStep(sets, ask);
}

test('row 112: in every state, a serving node stops exactly when it is outdated and the others are healthy', async () => {
  for (const triple of triples) {
    const brokers = setOf('broker', triple);
    const { nodes } = brokers;
    const step = await decide(setOf('coordinator', healthy(false)), brokers);
    const outdated = (...truths: string[]) =>
      nodes.filter((node) => node.isOutdated && truths.includes(node.description));
    const safe = outdated('healthy', 'behind', 'full').filter((node) =>
      nodes.every((other) => other === node || other.description === 'healthy'),
    );
    expect(step.kind === 'restart', `${triple}`).toBe(safe.length > 0);
    if (step.kind === 'restart') expect(safe).toContain(step.node);
    const idle = outdated('starting', 'crashing');
    expect(step.kind === 'replace', `${triple}`).toBe(idle.length > 0);
    if (step.kind === 'replace') expect(idle).toContain(step.node);
    expect(step.kind === 'done').toBe(nodes.every(({ state, isOutdated }) => state === 'ready' && !isOutdated));
  }
});

test('coordinators restart first, and the leader last', async () => {
  const step = await decide(setOf('coordinator', healthy(true)), setOf('broker', healthy(true)));
  expect(step).toMatchObject({ kind: 'restart', node: { name: 'coordinator-2' } });
});

test('a crashing broker ends the wait for a coordinator, and receives its correction during that wait', async () => {
  const coordinators = setOf('coordinator', healthy(true).with(0, ['starting', false]));
  const brokers = (isOutdated: boolean) => setOf('broker', healthy(true).with(1, ['crashing', isOutdated]));
  expect(await decide(coordinators, brokers(false))).toMatchObject({ kind: 'fail', node: { name: 'broker-2' } });
  expect(await decide(coordinators, brokers(true))).toMatchObject({ kind: 'replace', node: { name: 'broker-2' } });
});

test('a stale status does not end the rollout, and a pod must stay ready before the next one stops', async () => {
  expect((await decide({ ...setOf('broker', healthy(false)), isObserved: false })).kind).toBe('wait');
  expect((await decide(setOf('broker', healthy(true), 2))).kind).toBe('wait');
});
