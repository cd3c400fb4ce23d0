import { encodeBatch } from '@naru/record';
import { sleep } from '@naru/runtime';
import { Client, type ConsumerOptions } from '../client.ts';
import type { Consumer } from '../consumer/consumer.ts';
import { silentLogger } from '../logger.ts';
import { ScriptedCluster } from './scripted-cluster.ts';
import { ScriptedGroups } from './scripted-groups.ts';

/** A client with a group, a topic `t` of one partition, and an empty topic `out`. The values are JSON. */
export class ScriptedReading {
  readonly cluster: ScriptedCluster;
  readonly groups: ScriptedGroups;
  readonly client: Client;
  readonly warnings: string[] = [];
  /** Adding to it moves the client's clock without running its timers, as a synchronous call does. */
  blockedMs = 0;

  static async play<Result>(work: (scene: ScriptedReading) => Promise<Result>, count = 20): Promise<Result> {
    const groups = new ScriptedGroups();
    const cluster = await ScriptedCluster.start(1, 1, (id) => groups.services(id));
    groups.attach(cluster.simulation);
    const records = Array.from({ length: count }, (_, i) => ({
      key: Buffer.alloc(8, i % 5),
      value: Buffer.from(`{"n":${i}}`),
      headers: [['origin', Buffer.from('test')] as const],
      timestampMs: 1,
    }));
    cluster.addTopic('t', 1)[0]?.append(encodeBatch({ compression: 'none', records }));
    cluster.addTopic('out', 1);
    return cluster.run(work(new ScriptedReading(cluster, groups)), 120_000);
  }

  private constructor(cluster: ScriptedCluster, groups: ScriptedGroups) {
    this.cluster = cluster;
    this.groups = groups;
    const { clock, timers, random, network } = cluster.clientNode.runtime;
    const blocking = {
      ...clock,
      wallMs: () => clock.wallMs(),
      monotonicMs: () => clock.monotonicMs() + this.blockedMs,
    };
    const warn = (_: object, message: string): void => void this.warnings.push(message);
    const logger = { ...silentLogger, warn, error: warn };
    this.client = new Client({
      bootstrapServers: 'b1:9092',
      logger,
      runtime: { clock: blocking, timers, random, network },
    });
  }

  get committed(): number | undefined {
    return this.groups.offsets.get('t/0')?.offset;
  }

  consumer<K = Buffer, V = Buffer>(options: ConsumerOptions<K, V> = {}): Consumer<K, V> {
    const start = options.groupId === '' && ({ autoOffsetReset: 'earliest' } as const);
    const consumer = this.client.consumer({ groupId: 'g', ...start, ...options });
    if (options.groupId === '') consumer.assign([{ topic: 't', partition: 0 }]);
    else consumer.subscribe(['t']);
    return consumer;
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.cluster.clientNode.runtime.timers, ms);
  }
}
