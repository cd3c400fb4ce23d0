// Sends every version of every API to every broker while the cluster is in trouble, and judges the codes on the wire.
// See row 115.
import { Client } from '@naru/client';
import { type Api, apis, errorCodes, errorCodesOf, kafkaError } from '@naru/kafka-protocol';
import { expect, test, vi } from 'vitest';
import { KafkaPeer } from '../../../services/broker/src/listeners/testing/kafka-peer.ts';
import {
  errorDifferences,
  unexpectedErrorWarning,
  withExpectedErrors,
} from '../../../services/broker/src/requests/kafka/expected-errors.ts';
import type { KafkaDependencies } from '../../../services/broker/src/requests/kafka/kafka-dependencies.ts';
import { kafkaRegistry } from '../../../services/broker/src/requests/kafka/registry.ts';
import { kafkaSamples } from '../access/kafka-samples.ts';
import { names } from '../access/samples.ts';
import { batch, cluster, idOf, start, topic } from './wire-world.ts';

const served = [...kafkaRegistry({} as KafkaDependencies).values()].flatMap(({ api, versions: { min, max } }) =>
  Array.from({ length: max - min + 1 }, (_, i) => ({ api, version: min + i })),
);

/** Adds the fields of older versions to a sample, and lets it make its change. */
function inAllVersions(part: unknown): unknown {
  if (Array.isArray(part)) return part.map(inAllVersions);
  if (typeof part !== 'object' || part === null || ArrayBuffer.isView(part)) return part;
  const fields = Object.fromEntries(Object.entries(part).map(([name, value]) => [name, inAllVersions(value)]));
  const first = (name: string) => (fields[name] as object[] | undefined)?.[0];
  const single = { ...first('groups'), ...first('members'), key: first('coordinatorKeys') };
  const named = { name: topic, topic, topicNames: ['absent'] };
  return { ...named, ...single, ...fields, validateOnly: false, acks: -1, timeoutMs: 2_000 };
}

function codesIn(part: unknown): number[] {
  if (typeof part !== 'object' || part === null || ArrayBuffer.isView(part)) return [];
  return Object.entries(part).flatMap(([name, value]) => (/errorCode$/i.test(name) ? value : codesIn(value)));
}

/** Returns lines such as `Heartbeat NONE`. `during` runs while the requests are in flight. */
async function askEverything(brokerIds: readonly number[], during?: () => void): Promise<Set<string>> {
  const producer = { producerId: 77, producerEpoch: 0, baseSequence: 0 };
  const usual = kafkaSamples(idOf(topic), batch(1, { producer }));
  // A commit to the usual group is refused without a write if a sample that joins this group arrives first.
  const commits = (usual.OffsetCommit ?? []).flatMap((sample) => [
    sample,
    { ...sample, request: { ...(sample.request as object), groupId: 'without-members' } },
  ]);
  const samples: typeof usual = { ...usual, OffsetCommit: commits };
  const connections = brokerIds.flatMap((id) =>
    served.flatMap(({ api, version }) =>
      (samples[api.name] ?? []).map(async (sample) => {
        const peer = await KafkaPeer.connect(cluster.client.runtime.network, cluster.addressOf(id));
        return { api, version, sample, peer };
      }),
    ),
  );
  const sent = (await cluster.sim.complete(Promise.all(connections))).flatMap(({ api, version, sample, peer }) => {
    try {
      if (sample.opener) peer.send(sample.opener.api as Api, version, sample.opener.request as never);
      return { api, version, peer, id: peer.send(api, version, inAllVersions(sample.request) as never) };
    } catch {
      // An old version cannot express every sample, such as a null list.
      return [];
    }
  });
  expect(new Set(sent.map(({ api, version }) => api.name + version)).size).toBe(served.length);
  during?.();
  for (let i = 0; i < 40 && sent.some(({ peer, id }) => !peer.isClosed && !peer.answered.includes(id)); i++)
    await cluster.sim.runFor(1_000);
  const [seen, unexpected] = [new Set<string>(), new Set<string>()];
  for (const { api, version, peer, id } of sent) {
    for (const code of codesIn(peer.response(api, version, id))) {
      const { name } = kafkaError(code);
      seen.add(`${api.name} ${name}`);
      if (code === 0 || errorDifferences.some((one) => one.api === api.name && one.error === name)) continue;
      if (!errorCodesOf(api.name, version).has(code)) unexpected.add(`${api.name} ${version} ${name}`);
    }
  }
  expect([...unexpected]).toEqual([]);
  return seen;
}

async function startWithState(): Promise<{ coordinator: number; others: number[] }> {
  const settings = {
    'offsets.topic.num.partitions': 1,
    'transaction.state.log.num.partitions': 1,
    'min.insync.replicas': 2,
    'memory.budget.bytes': 50_000_000,
    'allow.everyone.if.no.acl.found': true,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  };
  await start(settings, 3);
  const client = new Client({ bootstrapServers: 'b1:9092', runtime: cluster.client.runtime, logger: false });
  const offsets = [{ topic, partition: 0, offset: 0n }];
  await cluster.sim.complete(client.admin().alterGroupOffsets(names.offsets, offsets).orThrow());
  await cluster.sim.complete(client.admin().alterShareGroupOffsets(names.queue, offsets).orThrow());
  const producer = client.producer({ transactionalId: names.transaction });
  await cluster.sim.complete(producer.transaction((one) => one.send({ topic, value: 'x' })));
  const coordinator = await cluster.untilLed('__consumer_offsets', 0);
  return { coordinator, others: cluster.brokerIds.filter((id) => id !== coordinator) };
}

async function fillMemory(): Promise<void> {
  for (const { memory } of cluster.brokers.map(({ schedules }) => schedules.context))
    memory.count('fetch-sessions', () => memory.limitBytes);
  await cluster.sim.runFor(2_000);
}

type Situation = (coordinator: number, others: number[]) => Promise<Set<string>>;

test.each<[string, Situation, string[]]>([
  [
    'the coordinator of the groups fails over',
    (coordinator, others) => askEverything(others, () => cluster.losePowerOfBroker(coordinator)),
    ['Heartbeat NOT_COORDINATOR'],
  ],
  [
    'the load of the groups waits for memory',
    async (coordinator, others) => {
      await fillMemory();
      cluster.crashBroker(coordinator);
      await cluster.sim.runFor(10_000);
      return askEverything(others);
    },
    ['Heartbeat NONE', 'SyncGroup REBALANCE_IN_PROGRESS', 'JoinGroup COORDINATOR_LOAD_IN_PROGRESS'],
  ],
  [
    'the memory is full',
    () => fillMemory().then(() => askEverything(cluster.brokerIds)),
    ['CreateTopics THROTTLING_QUOTA_EXCEEDED', 'CreateTopics POLICY_VIOLATION', 'Produce NOT_ENOUGH_REPLICAS'],
  ],
  [
    'two brokers are lost',
    (coordinator, others) => askEverything([coordinator], () => others.map((id) => cluster.losePowerOfBroker(id))),
    ['OffsetCommit COORDINATOR_NOT_AVAILABLE'],
  ],
  [
    'a partition has no leader',
    async (coordinator, others) => {
      const client = new Client({ bootstrapServers: 'b1:9092', runtime: cluster.client.runtime, logger: false });
      await cluster.sim.complete(
        client
          .admin()
          .createTopics([{ name: 'single', partitions: 3, replicationFactor: 1 }])
          .orThrow(),
      );
      cluster.crashBroker(others[0] as number);
      await cluster.sim.runFor(10_000);
      return askEverything([coordinator]);
    },
    ['DescribeTopicPartitions LEADER_NOT_AVAILABLE'],
  ],
  [
    'the coordinators of the cluster are lost',
    (coordinator) => askEverything([coordinator], () => cluster.crashCoordinator(1)),
    ['CreateTopics REQUEST_TIMED_OUT'],
  ],
  [
    'the disks are full',
    () =>
      askEverything(cluster.brokerIds, () => {
        for (const id of cluster.brokerIds) cluster.node(`b${id}`).disk.tree.setFreeBytes(0);
      }),
    ['Produce KAFKA_STORAGE_ERROR'],
  ],
])("clients receive only Kafka's codes while %s", async (_, situation, expected) => {
  const { coordinator, others } = await startWithState();
  const seen = await situation(coordinator, others);
  expect(expected.filter((line) => !seen.has(line))).toEqual([]);
});

test('the table has every served API', () => {
  for (const { api, version } of served) expect(errorCodesOf(api.name, version)).toContain(errorCodes.NONE);
});

test('a code without a substitute is sent, and is reported once', () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const response = { errorCode: errorCodes.SECURITY_DISABLED };
  for (const _ of [1, 2]) expect(withExpectedErrors(apis.heartbeat as unknown as Api, 0, response)).toBe(response);
  expect(warn.mock.calls).toEqual([[expect.stringContaining('SECURITY_DISABLED'), { code: unexpectedErrorWarning }]]);
});
