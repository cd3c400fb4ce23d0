import { Client, type Consumer } from '@naru/client';
import { encodeBatch } from '@naru/record';
import { expect, test } from 'vitest';
import type { Partition } from '../../../services/broker/src/replication/partition.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

const topic = 'orders';

/** Writes transactions as their producers and their coordinator would. */
class Transactions {
  readonly #cluster: SimulatedCluster;
  readonly #sequences = new Map<number, number>();

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
  }

  async write(producerId: number, value: string): Promise<void> {
    const sequence = this.#sequences.get(producerId) ?? 0;
    this.#sequences.set(producerId, sequence + 1);
    const records = [{ key: null, value: Buffer.from(value), timestampMs: 1_000 }];
    const producer = { producerId, producerEpoch: 0, baseSequence: sequence };
    const batch = encodeBatch({ ...producer, isTransactional: true, records });
    await this.#replicated((partition) => partition.append(batch, true, partition.prepareVerification(batch)));
  }

  async end(producerId: number, outcome: 'commit' | 'abort'): Promise<void> {
    const marker = { producerId, producerEpoch: 0, outcome, coordinatorEpoch: 0 };
    await this.#replicated((partition) => partition.appendMarkers([marker]));
  }

  async #replicated(append: (leader: Partition) => { kind: string; endOffset?: number }): Promise<void> {
    const id = await this.#cluster.untilLed(topic, 0);
    const found = this.#cluster.broker(id).replicas.find(topic, '', 0);
    if (found.kind !== 'partition') throw new Error(found.kind);
    const { kind, endOffset = 0 } = append(found.partition);
    expect(kind).toBe('appended');
    const replicated = new Promise((resolve) => {
      found.partition.awaitReplication(endOffset, { acknowledged: resolve });
    });
    expect(await this.#cluster.sim.complete(replicated)).toBe('replicated');
  }
}

/** Reads with a new consumer until no record arrives for a while. */
async function readAll(cluster: SimulatedCluster, consumer: Consumer): Promise<string[]> {
  consumer.assign([{ topic, partition: 0 }]);
  const values: string[] = [];
  for (let idle = 0; idle < 2; ) {
    const records = await cluster.sim.complete(consumer.poll(1_000));
    values.push(...records.map(({ value }) => String(value)));
    idle = records.length === 0 ? idle + 1 : 0;
  }
  await cluster.sim.complete(consumer.close());
  return values;
}

test('T4: a consumer reads only committed records, also from the next leader', async () => {
  const cluster = await SimulatedCluster.start({ seed: 47, brokers: 3, coordinators: 1 });
  const { sim } = cluster;
  await cluster.createTopic(topic, 1, 3);
  const transactions = new Transactions(cluster);
  const bootstrapServers = 'b1:9092,b2:9092,b3:9092';
  const client = new Client({ bootstrapServers, runtime: cluster.client.runtime });
  const read = (settings: object = {}): Promise<string[]> =>
    readAll(cluster, client.consumer({ 'auto.offset.reset': 'earliest', ...settings }));
  const latest = async (isolationLevel: 'read_committed' | 'read_uncommitted'): Promise<bigint | undefined> => {
    const asked = [{ topic, partition: 0, spec: 'latest' as const }];
    return (await sim.complete(client.admin().listOffsets(asked, { isolationLevel })))[0]?.offset;
  };
  await transactions.write(1, 'committed');
  await transactions.write(2, 'aborted');
  await transactions.write(3, 'open');
  await transactions.end(1, 'commit');
  await transactions.end(2, 'abort');
  await transactions.write(2, 'committed later');
  await transactions.end(2, 'commit');
  for (let kill = 0; kill < 2; kill++) {
    expect(await read()).toEqual(['committed']);
    expect([await latest('read_committed'), await latest('read_uncommitted')]).toEqual([2n, 7n]);
    const all = ['committed', 'aborted', 'open', 'committed later'];
    expect(await read({ 'isolation.level': 'read_uncommitted' })).toEqual(all);
    if (kill > 0) continue;
    cluster.crashBroker(await cluster.untilLed(topic, 0));
    await sim.runFor(20_000);
  }
  await transactions.end(3, 'commit');
  expect(await read()).toEqual(['committed', 'open', 'committed later']);
  expect(await latest('read_committed')).toBe(8n);
  expect(cluster.failures).toEqual([]);
});
