import { randomUUID } from 'node:crypto';
import { aclToKafka, apis, filterToKafka } from '@naru/kafka-protocol';
import { expect, test } from 'vitest';
import { DeployedCluster, patiently } from '../harness/aged/cluster.ts';
import { batchOf, commit, initProducer, produce } from '../harness/aged/requests.ts';
import { namesOf } from '../harness/aged/state.ts';
import { chunks, inParallel, Retriable, retry, Wire } from '../harness/aged/wire.ts';
import { mebibyte, range } from '../harness/expensive-requests.ts';
import type { Settings } from '../harness/node-process.ts';
import { runTool } from '../harness/processes.ts';
import { Application } from './application.ts';

const heapMiB = Number(process.env.NARU_AGED_HEAP_MIB ?? 128);
/** No topic, group or id contains this name, so the doctor can only know it as a client id. */
const clientId = 'greedy-client';
const topic = 'shared';

interface Growth {
  readonly name: string;
  /** The heap that one step asks for. */
  readonly bytes: number;
  /** The number of concurrent steps. */
  readonly width: number;
  readonly partitions?: number;
  readonly settings?: Settings;
  readonly changesClientId?: boolean;
  /** The state belongs to the cluster, so the doctor need not name a client. */
  readonly isMetadata?: boolean;
  step(wire: Wire, i: number): Promise<unknown>[];
  /** Removes what the deletion of groups and topics does not. */
  undo?(cluster: DeployedCluster, steps: number): Promise<unknown>;
}

const offsets = { topics: [topic], partitions: range(12) };
const padded = (i: number | string, length: number): string => `extra-${i}-`.padEnd(length, 'x');

const mixed: Growth = {
  name: 'producers, groups and transactional ids',
  bytes: 24 * 420 + 3_900 + 300,
  width: 100,
  step: (wire, i) => [
    initProducer(wire).then((id) => produce(wire, topic, batchOf(['value'], Date.now(), id))),
    commit(wire, `extra-${i}`, offsets),
    initProducer(wire, `extra-${i}`),
  ],
};

/** Members with large subscriptions, whose sessions outlast the test. */
function members(name: string, type: 'consumer' | 'share', groupOf: (i: number) => number): Growth {
  const heartbeat = async (wire: Wire, i: number, memberEpoch: 0 | -1): Promise<unknown> => {
    const subscribedTopicNames = memberEpoch === 0 ? [topic, ...range(100).map((j) => padded(`${i}-${j}`, 240))] : null;
    const request = { groupId: `extra-${groupOf(i)}`, memberId: `member-${i}`, memberEpoch, subscribedTopicNames };
    const port = await wire.coordinator('group', request.groupId);
    if (type === 'share') return wire.call(port, apis.shareGroupHeartbeat, 1, request);
    return wire.call(port, apis.consumerGroupHeartbeat, 1, {
      ...request,
      rebalanceTimeoutMs: 300_000,
      topicPartitions: [],
    });
  };
  return {
    name,
    bytes: 24_000,
    width: 50,
    settings: { [`group.${type}.session.timeout.ms`]: 3_600_000, [`group.${type}.max.session.timeout.ms`]: 3_600_000 },
    step: (wire, i) => [heartbeat(wire, i, 0)],
    undo: ({ wire }, steps) =>
      inParallel(steps, 50, (i) =>
        retry(() => heartbeat(wire, i, -1)).catch(({ message }) =>
          expect(message).toMatch(/UNKNOWN_MEMBER_ID|GROUP_ID_NOT_FOUND/),
        ),
      ),
  };
}

const growths: readonly Growth[] = [
  mixed,
  { ...mixed, name: 'state under a new client id for each request', changesClientId: true },
  {
    // One group has only one offset for each partition. These groups all exist before they grow.
    name: 'offsets with 4 kB of metadata',
    bytes: 10 * 4_096,
    width: 20,
    partitions: 300,
    step(wire, i) {
      const groups = Math.ceil((3 * heapMiB * mebibyte) / (300 * 4_096));
      const partitions = range(10).map((j) => 10 * Math.floor(i / groups) + j);
      return [commit(wire, `extra-${i % groups}`, { topics: [topic], partitions, metadata: padded(i, 4_096) })];
    },
  },
  {
    name: 'very long ids',
    bytes: 1_024 + 30_000,
    width: 20,
    // No request deletes a transactional id. With a short expiration from the start, a slow machine would never fill.
    async undo(cluster) {
      for (const node of cluster.brokers) {
        await cluster.stop('SIGTERM', [node]);
        await cluster.start([node], { 'transactional.id.expiration.ms': 60_000 });
      }
    },
    step: (wire, i) => [
      commit(wire, padded(i, 1_024), { topics: [topic], partitions: [0] }),
      initProducer(wire, padded(i, 30_000)),
    ],
  },
  members('members of groups', 'consumer', (i) => i % 500),
  members('share groups', 'share', (i) => i),
  {
    name: 'topics',
    bytes: 50 * 14_000,
    width: 2,
    isMetadata: true,
    step: (wire, i) => [
      wire.call(wire.any(), apis.createTopics, 7, {
        topics: [{ name: `extra-${i}`, numPartitions: 50, replicationFactor: 3 }],
      }),
    ],
  },
  {
    name: 'ACLs',
    bytes: 100 * 2_000,
    width: 2,
    isMetadata: true,
    step(wire, i) {
      const rule = { resourceType: 'group', patternType: 'literal', host: '*', operation: 'read', permission: 'allow' };
      const creations = range(100).map((j) => {
        const acl = aclToKafka({
          ...rule,
          resourceName: `extra-${i}`,
          principal: `User:${padded(`${i}-${j}`, 2_000)}`,
        });
        return { ...acl, resourcePatternType: acl.patternType };
      });
      return [wire.call(wire.any(), apis.createAcls, 3, { creations })];
    },
    undo: ({ wire }, steps) =>
      inParallel(steps, 2, (i) =>
        retry(() =>
          wire.call(wire.any(), apis.deleteAcls, 3, { filters: [filterToKafka({ resourceName: `extra-${i}` })] }),
        ),
      ),
  },
];

/** Returns the number of requests for each outcome. A refusal must be retriable, and is not repeated. */
async function grow(wire: Wire, growth: Growth, steps: number): Promise<Record<string, number>> {
  const outcomes: Record<string, number> = {};
  await inParallel(steps, growth.width, async (i) => {
    for (const result of await Promise.allSettled(growth.step(wire, i))) {
      if (result.status === 'rejected' && !(result.reason instanceof Retriable)) throw result.reason;
      const outcome = result.status === 'rejected' ? result.reason.message : 'accepted';
      outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
    }
  });
  wire.disconnect();
  return outcomes;
}

async function deleteGroupsAndTopics({ client, wire, ports }: DeployedCluster): Promise<void> {
  const isExtra = (name: string): boolean => name.startsWith('extra-');
  for (const port of ports) {
    await retry(async () => {
      const { groups } = await wire.call(port, apis.listGroups, 3, {});
      for (const groupsNames of chunks(groups.map(({ groupId }) => groupId).filter(isExtra), 100))
        await wire.call(port, apis.deleteGroups, 2, { groupsNames });
    });
  }
  const names = (await client.admin().listTopics()).map(({ name }) => name).filter(isExtra);
  await client
    .admin()
    .deleteTopics([topic, ...names], patiently)
    .orThrow();
}

test.for(growths.map((growth) => [growth.name, growth] as const))(
  'a client asks for three times the heap in %s',
  { timeout: 1_800_000 },
  async ([, growth]) => {
    await using cluster = await DeployedCluster.prepare({ heapMiB, settings: growth.settings });
    await using application = new Application(cluster);
    using wire = new Wire(cluster.ports, growth.changesClientId ? randomUUID : () => clientId);
    await cluster.survive(async () => {
      await cluster.start();
      await cluster.createTopics([topic], growth.partitions ?? 24);
      await application.start();
      await cluster.waitUntilInSync();

      const steps = Math.ceil((3 * heapMiB * mebibyte) / growth.bytes);
      const outcomes = await grow(wire, growth, steps);
      console.error(growth.name, outcomes);
      expect(outcomes.accepted).toBeGreaterThan(0);
      const doctor = async (): Promise<string> =>
        (await runTool('naru', ['doctor', '--json', '--bootstrap-server', cluster.bootstrapServers])).stdout;
      const owner = growth.changesClientId || growth.isMetadata ? '' : clientId;
      await expect
        .poll(doctor, { timeout: 60_000, interval: 3_000 })
        .toMatch(new RegExp(`^(?=.*memory-(filling|full)).*${owner}`, 's'));
      await application.check();
      await application.restart();

      await growth.undo?.(cluster, steps);
      await deleteGroupsAndTopics(cluster);
      // These groups reach every coordinator.
      for (const groupId of namesOf('new', 50))
        await retry(() => commit(wire, groupId, { topics: ['application'], partitions: [0] }));
      await application.checkFromStart();
    });
  },
);
