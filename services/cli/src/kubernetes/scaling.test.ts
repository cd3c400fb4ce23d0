import { expect, test } from 'vitest';
import { type Kubectl, KubectlError } from './kubectl.ts';
import type { NodeSet, Role } from './nodes.ts';
import { checkBrokerCount, checkCoordinatorCount } from './scaling.ts';

const upTo = (length: number): number[] => Array.from({ length }, (_, index) => index + 1);
const subsetsOf = (ids: number[]): number[][] =>
  ids.reduce((all: number[][], id) => all.flatMap((some) => [some, [...some, id]]), [[]]);
const messageOf = (check: Promise<void>): Promise<string> =>
  check.then(
    () => '',
    (error: Error) => error.message,
  );

function setOf(role: Role, replicas: number, ready: readonly number[]): NodeSet {
  const nodes = upTo(replicas).map((id) => ({
    name: `naru-${role}-${id}`,
    role,
    state: ready.includes(id) ? 'ready' : 'starting',
    description: 'down',
  }));
  return { role, nodes, set: { spec: { replicas } } } as unknown as NodeSet;
}

/** Answers `kubectl exec`. The deployment tests verify these formats with real nodes. */
function kubectlOf(answer: (id: number, args: readonly string[]) => string | false): Kubectl {
  const attempt = async (args: string[]): Promise<string | KubectlError> =>
    answer(Number(args[1]?.at(-1)), args) || new KubectlError('failed');
  return { scope: [], attempt } as unknown as Kubectl;
}

test.each([true, false])('row 112: no count leaves out a broker with replicas (tools work: %s)', async (toolsWork) => {
  const clusters = [3, 5].flatMap((pods) =>
    subsetsOf(upTo(pods)).flatMap((ready) =>
      subsetsOf([4, 5]).map((more) => ({ pods, ready, used: [1, 2, 3, ...more] })),
    ),
  );
  for (const { pods, ready, used } of clusters) {
    const kubectl = kubectlOf((id, args) =>
      args.includes('topics')
        ? toolsWork && `\tTopic: t\tPartition: 0\tLeader: 1\tReplicas: ${used}\tIsr: 1\n`
        : `naru_partitions ${Number(used.includes(id))}\nkafka_controller_kafkacontroller_activecontrollercount 1\n` +
          `kafka_server_replicamanager_underreplicatedpartitions ${Number(used.some((each) => !ready.includes(each)))}\n`,
    );
    for (const count of upTo(6)) {
      const message = await messageOf(checkBrokerCount(kubectl, setOf('broker', pods, ready), count));
      const what = JSON.stringify({ pods, ready, used, count });
      const left = used.filter((id) => id > count);
      if (toolsWork && ready.length >= (count < pods ? 1 : pods))
        expect(message, what).toMatch(left.length > 0 ? `drain ${left.join(' ')} --` : /^$/);
      // A broken cluster must still receive a correction that removes nothing.
      else
        expect(message === '', what).toBe(
          upTo(pods)
            .slice(count)
            .every((id) => ready.includes(id) && !used.includes(id)),
        );
    }
  }
});

test.each([
  { pods: 3, members: 3, accepted: [3] },
  { pods: 5, members: 5, accepted: [5] },
  { pods: 1, members: 1, accepted: [1] },
  { pods: 5, members: 3, accepted: [3] },
  { pods: 2, members: 3, accepted: [3] },
  { pods: 4, members: 5, accepted: [5] },
  { pods: 3, members: 2, accepted: [2, 3] },
  { pods: 3, members: 1, accepted: [1, 3] },
  { pods: 3, members: undefined, accepted: [3] },
  { pods: 5, members: undefined, accepted: [5] },
  { pods: 1, members: undefined, accepted: [1, 3] },
])('$pods coordinators with $members members accept the counts $accepted', async ({ pods, members, accepted }) => {
  const kubectl = kubectlOf(() =>
    upTo(members ?? 0)
      .map((id) => `coordinator ${id}  host:2181  voter\n`)
      .join(''),
  );
  for (const count of [0, ...upTo(5)]) {
    const message = await messageOf(checkCoordinatorCount(kubectl, setOf('coordinator', pods, upTo(pods)), count));
    expect(message === '', `${count}: ${message}`).toBe(accepted.includes(count));
  }
});
