import { apis, errorCodes, kafkaError } from '@naru/kafka-protocol';
import { probes, type Situation, situations } from './situations.ts';
import {
  type Brokers,
  Connections,
  coordinatorId,
  leaderId,
  memberId,
  type Resources,
  topic,
  until,
  WireProducer,
} from './wire-producer.ts';

/** The settings of both kinds of broker. With one replica, a killed coordinator has no successor. */
export const brokerSettings = {
  'offsets.topic.replication.factor': 1,
  'offsets.topic.num.partitions': 3,
  'transaction.state.log.replication.factor': 1,
  'transaction.state.log.min.isr': 1,
  'transaction.state.log.num.partitions': 3,
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': 500,
  'transactional.id.expiration.ms': 20_000,
} as const;

/** The name of an error code by `situation | protocol | request | version`. */
export type Table = ReadonlyMap<string, string>;

/** Sends every request in every situation, each with a transactional id of its own. */
export async function observe(brokers: Brokers): Promise<Table> {
  const connections = new Connections(brokers);
  const resources = await createResources(connections);
  const table = new Map<string, string>();
  for (const [i, situation] of situations.entries()) {
    const cells = cellsOf(situation);
    const ids = await keysAt(connections, coordinatorId, 1, `situation-${i}`, cells.length);
    const runs = cells.map((cell, n) => ({
      ...cell,
      p: new WireProducer(brokers, cell.protocol, ids[n] ?? '', resources),
    }));
    await Promise.all(runs.map(({ p }) => situation.prepare(p)));
    if (situation.killsCoordinator) await killCoordinator(connections);
    // Kafka verifies concurrent writes together, and applies the error codes of one request version to all of them.
    for (const { p, key, send, version } of runs) {
      // Every client retries after this error. The code that follows decides how the client recovers.
      const code = await until(brokers, 'the end of a transaction', async () => {
        const code = await send(p, version);
        return code === errorCodes.CONCURRENT_TRANSACTIONS ? undefined : code;
      });
      table.set(key, kafkaError(code).name);
      p.connections.close();
    }
  }
  connections.close();
  return table;
}

async function createResources(connections: Connections): Promise<Resources> {
  const { brokers } = connections;
  const assignments = [0, 1].map((partitionIndex) => ({ partitionIndex, brokerIds: [leaderId] }));
  const topics = [{ name: topic, numPartitions: -1, replicationFactor: -1, assignments }];
  const topicId = await until(brokers, 'the topic', async () => {
    const [created] = (await connections.call(leaderId, apis.createTopics, 7, { topics })).topics;
    return created?.errorCode === errorCodes.NONE ? created.topicId : undefined;
  });
  const [groupId = '', absentGroupId = ''] = await keysAt(connections, leaderId, 0, 'group', 2);
  const subscription = { rebalanceTimeoutMs: 60_000, subscribedTopicNames: [topic], topicPartitions: [] };
  await until(brokers, 'the group', async () => {
    const join = { groupId, memberId, memberEpoch: 0, ...subscription };
    const joined = await connections.call(leaderId, apis.consumerGroupHeartbeat, 1, join);
    return joined.errorCode === errorCodes.NONE || undefined;
  });
  return { topicId, groupId, absentGroupId };
}

function cellsOf(situation: Situation) {
  return ([1, 2] as const).flatMap((protocol) =>
    Object.entries(situation.probes ?? probes).flatMap(([request, { versions, send }]) =>
      versions[protocol].map((version) => {
        return { key: [situation.name, protocol, request, version].join(' | '), protocol, version, send };
      }),
    ),
  );
}

/** Returns group ids (key type 0) or transactional ids (key type 1) that a certain broker coordinates. */
function keysAt(connections: Connections, brokerId: number, keyType: number, prefix: string, count: number) {
  const coordinatorKeys = Array.from({ length: 10 + 4 * count }, (_, i) => `${prefix}-${i}`);
  return until(connections.brokers, `a coordinator on broker ${brokerId}`, async () => {
    const { coordinators } = await connections.call(leaderId, apis.findCoordinator, 4, { keyType, coordinatorKeys });
    const keys = coordinators.filter(({ nodeId }) => nodeId === brokerId).map(({ key }) => key);
    return keys.length >= count ? keys : undefined;
  });
}

async function killCoordinator(connections: Connections): Promise<void> {
  await connections.brokers.kill(coordinatorId);
  await until(connections.brokers, 'the coordinator to leave the cluster', async () => {
    const { brokers } = await connections.call(leaderId, apis.metadata, 9, { topics: [] });
    return brokers.every(({ nodeId }) => nodeId !== coordinatorId) || undefined;
  });
}

/** One line for each request in a situation, in which the versions that have the same error code are combined. */
export function linesOf(table: Table): string[] {
  const versions = new Map<string, string[]>();
  for (const [key, code] of table) {
    const at = key.lastIndexOf(' | ');
    const line = `${key.slice(0, at)} | VERSIONS | ${code}`;
    versions.set(line, [...(versions.get(line) ?? []), key.slice(at + 3)]);
  }
  return [...versions].map(([line, all]) => line.replace('VERSIONS', all.join()));
}

/** Reads the lines of `linesOf`. Lines that begin with `#` are comments. */
export function parseTable(text: string): Table {
  const lines = text.split(/\r?\n/).filter((line) => line !== '' && !line.startsWith('#'));
  return new Map(
    lines.flatMap((line) => {
      const [situation, protocol, request, versions = '', code = ''] = line.split(' | ');
      return versions.split(',').map((version) => [[situation, protocol, request, version].join(' | '), code] as const);
    }),
  );
}
