import { planRestore, type SelectedPoint, selectPoint } from '@naru/broker';
import { Client } from '@naru/client';
import { installBackup } from '@naru/coordinator';
import { objectStoreOf } from '@naru/runtime';
import type { SimulatedBucket, Simulation } from '@naru/runtime/simulated';
import { expect } from 'vitest';
import { Operator } from '../coordinators/operator.ts';
import type { SimulatedCluster } from '../simulated-cluster.ts';

const url = 's3://bucket/backups';

type RestoreOptions = { brokers?: number[]; excluded?: string[]; round?: number; url?: string };

/** A simulated cluster with a backup, whose disks can be destroyed and restored. */
export class Disaster {
  readonly operator: Operator;
  readonly cluster: SimulatedCluster;
  readonly sim: Simulation;
  readonly bucket: SimulatedBucket;

  private constructor(operator: Operator) {
    this.operator = operator;
    this.cluster = operator.cluster;
    this.sim = operator.cluster.sim;
    this.bucket = this.sim.bucket(url);
  }

  static async start(seed: number, brokerConfig: Record<string, unknown> = {}): Promise<Disaster> {
    const small = { 'offsets.topic.num.partitions': 1, 'transaction.state.log.num.partitions': 1 };
    const operator = await Operator.start(seed, { ...small, ...brokerConfig }, 1);
    await operator.admin((admin) => admin.enableBackup({ url, objectBytes: 512 }));
    await operator.cluster.sim.runUntil(() => operator.cluster.broker(1).publisher.image.backup?.point !== undefined);
    return new Disaster(operator);
  }

  /** Runs `work` with a new client, because a restored cluster has a new id. */
  with<T>(work: (client: Client) => Promise<T>): Promise<T> {
    const bootstrapServers = this.cluster.brokers.map(({ id }) => `b${id}:9092`);
    const client = new Client({ bootstrapServers, runtime: this.cluster.client.runtime, logger: false });
    return this.sim.complete(work(client).finally(() => client.close()));
  }

  async savePoint(): Promise<SelectedPoint> {
    const { requestedRound: round } = await this.with((client) => client.admin().requestBackupPoint());
    await this.sim.runUntil(() => (this.cluster.brokers[0]?.publisher.image.backup?.endedRound ?? 0) >= round);
    return this.sim.complete(selectPoint(objectStoreOf(this.cluster.client.runtime, url), { round }));
  }

  destroy(): void {
    this.cluster.losePowerOfAll();
    for (const node of this.sim.nodes) if (!node.alive) node.disk.replace();
  }

  install(options: RestoreOptions = {}): Promise<boolean> {
    return this.operator.on(1, (client) => {
      const { runtime } = client;
      const plan = async () =>
        planRestore(await selectPoint(objectStoreOf(runtime, options.url ?? url), options), { ...options, ...runtime });
      return installBackup(client, { request: JSON.stringify(options), plan });
    });
  }

  /** Returns when the brokers have begun to start. */
  async restore(options: RestoreOptions = {}): Promise<void> {
    this.destroy();
    await this.install(options);
    await this.cluster.restartCoordinator(1);
    for (const id of options.brokers ?? [1, 2, 3]) this.cluster.restartLater(id);
  }

  async untilServing(count = 3): Promise<void> {
    await this.sim.runUntil(() => this.cluster.brokers.length + this.cluster.failures.length >= count, 300_000);
    expect(this.cluster.failures).toEqual([]);
  }

  /** Returns the committed records up to the end of the log as `OFFSET=VALUE`, so an open transaction times out. */
  read(topic: string, partition = 0): Promise<string[]> {
    return this.with(async (client) => {
      const place = { topic, partition };
      const [end] = await client.admin().listOffsets([{ ...place, spec: 'latest' }]);
      const consumer = client.consumer({ autoOffsetReset: 'earliest', isolationLevel: 'read_committed' });
      consumer.assign([place]);
      const records: string[] = [];
      while (((await consumer.position(place)) ?? 0n) < (end?.offset ?? 0n)) {
        for (const { offset, value } of await consumer.poll(100)) records.push(`${offset}=${value}`);
      }
      return records;
    });
  }

  /** Writes batches of five records. */
  fill(topic: string, batches: number): Promise<void> {
    return this.with(async (client) => {
      const producer = client.producer();
      for (let i = 0; i < batches; i++) {
        await producer.sendMany([0, 1, 2, 3, 4].map((n) => ({ topic, key: `k${n}`, value: `${i}.${n}`.padEnd(40) })));
      }
    });
  }
}
