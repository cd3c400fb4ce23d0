// Runs a queue of a given shape on simulated brokers, and counts the work that its jobs cause.
import assert from 'node:assert/strict';
import { Client, type ConsumerRecord } from '@naru/client';
import type { Compression } from '@naru/record';
import { type Runtime, sleep } from '@naru/runtime';
import { SeededRandom } from '@naru/runtime/simulated';
import { Partition } from '../../../services/broker/src/replication/partition.ts';
import { SharePartition } from '../../../services/broker/src/shares/share-partition.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

export interface Shape {
  readonly jobs: number;
  readonly keyOf: (index: number, random: SeededRandom) => number;
  /** The key determines the topic and the partition. */
  readonly partitions?: number;
  readonly topics?: number;
  readonly brokers?: number;
  readonly replicas?: number;
  readonly valueBytes?: number;
  readonly batchSize?: number;
  readonly compressionType?: Compression;
  readonly brokerConfig?: Readonly<Record<string, unknown>>;
}

export interface Load {
  /** `option` is `orderBy`, and a number is the group's `share.key.concurrency`. */
  readonly order?: 'option' | number | undefined;
  readonly protocol?: 'naru' | 'kafka';
  readonly workers?: number;
  readonly concurrency?: number;
  readonly jobMs?: number;
  /** The run ends after this many jobs; default: all. */
  readonly jobs?: number;
}

/** For each job. */
export interface Costs {
  /** How often a session has examined a share partition. */
  readonly visits: number;
  /** The records that the group's coordinator has written. */
  readonly writes: number;
  readonly readBytes: number;
  readonly sentBytes: number;
  readonly ms: number;
}

/** Writes the jobs of each key after those of the previous key. */
export const inRunsOf =
  (length: number): Shape['keyOf'] =>
  (index) =>
    Math.floor(index / length);

export class ShapedQueue {
  /** Delays every turn of the brokers' event loops. */
  turnMs = 0;
  cluster!: SimulatedCluster;
  readonly topics: readonly string[];
  readonly #shape: Shape;
  #groupsCount = 0;

  private constructor(shape: Shape) {
    this.#shape = shape;
    this.topics = Array.from({ length: shape.topics ?? 1 }, (_, i) => `q${i}`);
  }

  static async create(shape: Shape): Promise<ShapedQueue> {
    const queue = new ShapedQueue(shape);
    const { brokers = 1, replicas = brokers, partitions = 1 } = shape;
    const brokerConfig = { 'offsets.topic.num.partitions': 1, ...shape.brokerConfig };
    const wrap = (runtime: Runtime): Runtime => queue.#withSlowTurns(runtime);
    queue.cluster = await SimulatedCluster.start({ seed: 1, brokers, coordinators: 1, brokerConfig, wrap });
    for (const topic of queue.topics) await queue.cluster.createTopic(topic, partitions, replicas);
    await queue.cluster.sim.complete(queue.#fill(), 600_000);
    return queue;
  }

  /** Runs a new group, and checks the content and the order of its jobs. */
  async run(load: Load, onFirstJob?: () => void): Promise<Costs> {
    const { sim } = this.cluster;
    const {
      order,
      protocol = 'naru',
      workers: length = 1,
      concurrency = 10,
      jobMs = 0,
      jobs = this.#shape.jobs,
    } = load;
    const groupId = `g${this.#groupsCount++}`;
    const set = {
      'share.auto.offset.reset': 'earliest',
      ...(Number(order) && { 'share.key.concurrency': `${order}` }),
    };
    const resource = { type: 'group', name: groupId } as const;
    await sim.complete(this.#client().admin().incrementalAlterConfigs([{ resource, set }]).orThrow());
    const brokers = this.cluster.brokerIds.map((id) => `b${id}`);
    const link = sim.network.narrow(brokers, ['client'], 1e12);
    const [writesBefore, sinceMs] = [this.#writesCount, sim.nowMs];
    const [started, lastOfKey, problems] = [new Set<number>(), new Map<string, number>(), [] as string[]];
    const handle = async ({ key, value }: ConsumerRecord): Promise<void> => {
      const index = Number.parseInt(`${value}`, 10);
      const isInOrder = (order !== 'option' && order !== 1) || index >= (lastOfKey.get(`${key}`) ?? 0);
      if (!isInOrder || `${value}` !== this.#valueOf(index)) problems.push(`job ${index}`);
      lastOfKey.set(`${key}`, index);
      if (started.size === 0) onFirstJob?.();
      started.add(index);
      if (jobMs > 0) await sleep(this.cluster.client.runtime.timers, jobMs);
    };
    using counts = countWork();
    const options = {
      groupId,
      topics: this.topics,
      concurrency,
      orderBy: order === 'option' ? 'key' : undefined,
    } as const;
    const workers = Array.from({ length }, () => this.#client(protocol).worker(options, handle));
    await sim.runUntil(() => started.size >= jobs, 600_000);
    const { visits, readBytes } = counts;
    const totals = { visits, readBytes, writes: this.#writesCount - writesBefore, sentBytes: link.carriedBytes };
    const costs = Object.entries({ ...totals, ms: sim.nowMs - sinceMs }).map(([name, sum]) => [name, sum / jobs]);
    await sim.complete(Promise.all(workers.map((worker) => worker.close())), 600_000);
    assert.deepEqual([problems, this.cluster.failures], [[], []]);
    return Object.fromEntries(costs);
  }

  get #writesCount(): number {
    const leader = this.cluster.leaderOf('__consumer_offsets', 0);
    return (leader && this.cluster.logOf(leader, '__consumer_offsets')?.logEndOffset) ?? 0;
  }

  #client(protocol: Load['protocol'] = 'naru'): Client {
    const bootstrapServers = this.cluster.brokerIds.map((id) => `b${id}:9092`).join();
    return new Client({ bootstrapServers, protocol, runtime: this.cluster.client.runtime, logger: false });
  }

  /** Compresses to about a sixth. */
  #valueOf(index: number): string {
    return `${index} ${Math.sin(index)} ${Math.cos(index)} `.padEnd(this.#shape.valueBytes ?? 200, 'some text ');
  }

  async #fill(): Promise<void> {
    const { jobs, keyOf, partitions = 1, batchSize = 16_384, compressionType = 'none' } = this.#shape;
    const random = new SeededRandom('keys');
    await using producer = this.#client().producer({ batchSize, compressionType });
    for (let from = 0; from < jobs; from += 20_000) {
      const records = Array.from({ length: Math.min(20_000, jobs - from) }, (_, i) => {
        const key = keyOf(from + i, random);
        const topic = this.topics[Math.floor(key / partitions) % this.topics.length] as string;
        return { topic, partition: key % partitions, key: `${key}`, value: this.#valueOf(from + i) };
      });
      await producer.sendMany(records);
    }
  }

  #withSlowTurns(runtime: Runtime): Runtime {
    const { timers } = runtime;
    return {
      ...runtime,
      timers: {
        ...timers,
        after: (delayMs, callback) => timers.after(delayMs, callback),
        nextTurn: (callback) => (this.turnMs > 0 ? timers.after(this.turnMs, callback) : timers.nextTurn(callback)),
      },
    };
  }
}

/** Mocks would keep every batch that they have seen. */
function countWork(): { visits: number; readBytes: number } & Disposable {
  const { acquire } = SharePartition.prototype;
  const { read, readNow } = Partition.prototype;
  const restore = (): void => {
    Object.assign(SharePartition.prototype, { acquire });
    Object.assign(Partition.prototype, { read, readNow });
  };
  const counts = { visits: 0, readBytes: 0, [Symbol.dispose]: restore };
  SharePartition.prototype.acquire = function (...args) {
    counts.visits++;
    return acquire.apply(this, args);
  };
  Partition.prototype.readNow = function (...args) {
    const result = readNow.apply(this, args);
    counts.readBytes += result?.sizeBytes ?? 0;
    return result;
  };
  Partition.prototype.read = async function (...args) {
    const result = await read.apply(this, args);
    if (result.kind === 'batches') counts.readBytes += result.sizeBytes;
    return result;
  };
  return counts;
}
