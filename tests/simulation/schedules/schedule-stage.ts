import { Client } from '@naru/client';
import { batchesOf, decodeRecords } from '@naru/record';
import { partitionOf } from '../../../services/broker/src/state-topics/key-partition.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

export const topic = 'jobs';

function stageOf(cluster: SimulatedCluster) {
  const { runtime } = cluster.client;
  const client = new Client({ bootstrapServers: cluster.brokerIds.map((id) => `b${id}:9092`), runtime, logger: false });
  /** The records in the leader's log. */
  const delivered = async (partition = 0) => {
    const found = cluster.broker(cluster.leaderOf(topic, partition) as number).replicas.find(topic, '', partition);
    if (found.kind !== 'partition') throw new Error(found.kind);
    const records = [];
    for (let offset = 0; offset < found.partition.highWatermark; ) {
      const read = await found.partition.read(offset, 1 << 20);
      if (read.kind !== 'batches') throw new Error(read.kind);
      for (const { bytes } of batchesOf(Buffer.concat(read.records))) records.push(...decodeRecords(bytes));
      offset = read.nextOffset;
    }
    return records.map(({ key, value, headers, timestampMs }) => {
      const texts = headers.map(([name, bytes]) => [name, String(bytes)]);
      return {
        key: key && String(key),
        value: value && String(value),
        headers: texts,
        dueMs: Number(texts.at(-1)?.[1]),
        timestampMs,
      };
    });
  };
  return {
    cluster,
    client,
    admin: client.admin(),
    producer: client.producer(),
    delivered,
    configure: (set: Record<string, string>) =>
      client
        .admin()
        .incrementalAlterConfigs([{ resource: { type: 'topic', name: topic }, set }])
        .orThrow(),
    values: async (partition = 0) => (await delivered(partition)).map(({ value }) => value),
    nowMs: () => Math.floor(runtime.clock.wallMs()),
    pause: (ms: number) => new Promise<void>((resolve) => cluster.sim.at(ms, resolve)),
    coordinatorId: () => cluster.leaderOf('__naru_schedules', partitionOf(topic, 3)) as number,
  };
}

export type ScheduleStage = ReturnType<typeof stageOf>;

/** Runs `work` on whole simulated brokers, with a topic of one partition that all of them replicate. */
export async function withSchedules(
  { brokers = 1, brokerConfig = {}, seed = 1 },
  work: (stage: ScheduleStage) => Promise<void>,
): Promise<void> {
  const stage = stageOf(await SimulatedCluster.start({ seed, brokers, coordinators: 1, brokerConfig }));
  const created = stage.admin.createTopics([{ name: topic, partitions: 1, replicationFactor: brokers }]).orThrow();
  await stage.cluster.sim.complete(
    created.then(() => work(stage)),
    30 * 86_400_000,
  );
}
