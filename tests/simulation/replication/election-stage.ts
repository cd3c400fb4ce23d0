import { Client } from '@naru/client';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { readAll } from '../workload.ts';

export const topic = 'events';

/** One partition, whose leader may write alone. Its replicas are in the order of their ids. Each record is a batch. */
export async function electionStage(
  configs: Record<string, string> = {},
  { brokerConfig = {}, replicas = [1, 2, 3] } = {},
) {
  const cluster = await SimulatedCluster.start({ seed: 66, coordinators: 1, brokerConfig });
  const { sim } = cluster;
  const bootstrapServers = cluster.brokerIds.map((id) => `b${id}:9092`);
  const client = () => new Client({ bootstrapServers, runtime: cluster.client.runtime, logger: false });
  await sim.complete(
    client()
      .admin()
      .createTopics([{ name: topic, assignments: [replicas], configs: { 'min.insync.replicas': 1, ...configs } }])
      .orThrow(),
  );
  await cluster.untilLed(topic, 0);
  const values: string[] = [];
  return {
    cluster,
    sim,
    values,
    write: async (count: number) => {
      const producer = client().producer();
      for (let i = 0; i < count; i++) {
        values.push(`${values.length}`);
        await sim.complete(producer.send({ topic, value: values.at(-1) as string }));
      }
    },
    read: async () => [...(await sim.complete(readAll(cluster, topic, 0))).values()],
    untilIsr: (size: number) => sim.runUntil(() => cluster.isrOf(topic, 0).length === size, 60_000),
    electUnclean: () =>
      sim.complete(
        client()
          .admin()
          .electLeaders('unclean', [{ topic, partition: 0 }], { timeoutMs: 3_000 })
          .orThrow(),
      ),
  };
}
