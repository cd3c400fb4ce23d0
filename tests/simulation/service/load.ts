import { Client, type ClientOptions, type ConsumerRecord } from '@naru/client';
import { sleep } from '@naru/runtime';
import { partitionOf } from '../../../services/broker/src/state-topics/key-partition.ts';
import { type OperationKind, Timings } from '../checkers/service.ts';
import type { History } from '../swarm/history.ts';
import type { RunLog } from '../swarm/run-log.ts';
import { require, Violation } from '../swarm/violation.ts';
import type { World } from '../swarm/world.ts';

export const workloads = ['records', 'commits', 'transactions', 'jobs', 'schedules'] as const;
export type WorkloadName = (typeof workloads)[number];

export const recordsTopic = 'records';
const dueAfterMs = 500;

export interface LoadOptions {
  readonly workloads: readonly WorkloadName[];
  /** The brokers that lead the partitions of the load. */
  readonly leaders: readonly number[];
  /** Each of these brokers coordinates a group, a transactional id, a share group and the schedules of a topic. */
  readonly coordinators: readonly number[];
  readonly client: ClientOptions;
  /** Multiplies the time between two operations. */
  readonly slowdown: number;
}

/** Applications that use the SDK with its default settings and do not retry. Each has a client of its own. */
export class ServiceLoad {
  readonly timings: Timings;
  readonly #world: World;
  readonly #history: History;
  readonly #log: RunLog;
  readonly #options: LoadOptions;
  /** By value: ends the operation that waits for the record. */
  readonly #awaited = new Map<string, () => void>();
  #isStopped = false;

  constructor(world: World, history: History, log: RunLog, options: LoadOptions) {
    this.timings = new Timings(world.sim);
    this.#world = world;
    this.#history = history;
    this.#log = log;
    this.#options = options;
  }

  async start(): Promise<void> {
    await this.#createTopic(recordsTopic, 6);
    const starts: Record<WorkloadName, () => Promise<void> | void> = {
      records: () => this.#records(),
      commits: () => this.#commits(),
      transactions: () => this.#transactions(),
      jobs: () => this.#jobs(),
      schedules: () => this.#schedules(),
    };
    await Promise.all(this.#options.workloads.map((name) => starts[name]()));
  }

  /** Starts no more operations. The readers continue. */
  stop(): void {
    this.#isStopped = true;
  }

  client(name = 'admin'): Client {
    const { bootstrapServers } = this.#world;
    const { runtime } = this.#world.node('admin');
    return new Client({ bootstrapServers, runtime, logger: this.#log.loggerOf(name), ...this.#options.client });
  }

  /** A read lasts from the send of a record to its arrival at the consumer. */
  #records(): void {
    const { sim } = this.#world;
    const producer = this.client('writer').producer();
    const write = async (partition: number): Promise<void> => {
      const send = this.#history.begin(1, recordsTopic, partition, 0, sim.nowMs);
      const subject = `${recordsTopic}-${partition}`;
      this.#awaited.set(String(send.payload), this.timings.begin('read', subject));
      const sent = producer.send({ topic: recordsTopic, partition, value: Buffer.from(send.payload) });
      this.#history.acked(send, Number((await this.#timed('write', subject, sent)).offset), sim.nowMs);
    };
    this.#repeat('writer', 25, (number) => this.#background('writer', write(number % 6)));
    this.#read(recordsTopic, 6, ({ topic, partition, offset, value, leaderEpoch }) =>
      this.#history.polled({ consumer: 'reader', topic, partition, offset: Number(offset), value, leaderEpoch }),
    );
  }

  async #commits(): Promise<void> {
    await this.#createTopic('idle', 1);
    for (const groupId of await this.#groupIds('group')) {
      const groupProtocol = this.#world.sim.random.fork(groupId).chance(0.5) ? 'classic' : 'consumer';
      const consumer = this.client(groupId).consumer({ groupId, groupProtocol, enableAutoCommit: false });
      consumer.subscribe(['idle']);
      const joined = this.timings.begin('commit', groupId);
      this.#repeat(groupId, 100, async (offset) => {
        await consumer.poll(0);
        if (consumer.assignment().length === 0) return;
        joined();
        await this.#timed('commit', groupId, consumer.commitSync([{ topic: 'idle', partition: 0, offset }]));
      });
    }
  }

  /** A transaction lasts until it is committed and a `read_committed` consumer has all its records. */
  async #transactions(): Promise<void> {
    await this.client().producer({ transactionalId: 'first' }).initTransactions();
    const groupIds = await this.#groupIds('source');
    for (const topic of this.#keys('transfers', '__transaction_state')) {
      await this.#createTopic(topic, 3);
      const producer = this.client(topic).producer({ transactionalId: topic });
      this.#read(topic, 3);
      this.#repeat(topic, 200, async (offset) => {
        const records = [0, 1, 2].map((partition) => ({ topic, partition, value: `${topic}/${partition}/${offset}` }));
        const arrivals = records.map(({ value }) => new Promise<void>((resolve) => this.#awaited.set(value, resolve)));
        const committed = producer.transaction(async (transaction) => {
          await transaction.sendMany(records);
          await transaction.sendOffsets([{ topic, partition: 0, offset }], {
            groupId: groupIds[offset % groupIds.length] as string,
          });
        });
        await this.#timed('transaction', topic, Promise.all([committed, ...arrivals]));
      });
    }
  }

  /** A job lasts from its send until the worker has run it. */
  async #jobs(): Promise<void> {
    for (const topic of await this.#groupIds('jobs')) {
      await this.#createTopic(topic, 3);
      const client = this.client(topic);
      const set = { 'share.auto.offset.reset': 'earliest' };
      await client
        .admin()
        .incrementalAlterConfigs([{ resource: { type: 'group', name: topic }, set }])
        .orThrow();
      const worker = client.worker({ groupId: topic, topics: [topic] }, ({ value }) =>
        this.#awaited.get(String(value))?.(),
      );
      this.#background(topic, worker.done);
      const producer = this.client(topic).producer();
      this.#repeat(topic, 150, (number) => {
        const [value, partition] = [`${topic}/${number}`, number % 3];
        this.#awaited.set(value, this.timings.begin('job', `${topic}-${partition}`));
        this.#background(topic, producer.send({ topic, partition, value }));
      });
    }
  }

  /** A due record is timed from its due time to its arrival at the consumer. */
  async #schedules(): Promise<void> {
    await this.client().producer().schedule({ topic: recordsTopic, value: '' }, { id: 'first', delayMs: 86_400_000 });
    const { clock } = this.#world.node('admin').runtime;
    for (const topic of this.#keys('timers', '__naru_schedules')) {
      await this.#createTopic(topic, 3);
      const producer = this.client(topic).producer();
      this.#read(topic, 3);
      this.#repeat(topic, 150, async (number) => {
        const [id, partition, at] = [`${topic}/${number}`, number % 3, new Date(clock.wallMs() + dueAfterMs)];
        this.#awaited.set(id, this.timings.begin('due', `${topic}-${partition}`, this.#world.sim.nowMs + dueAfterMs));
        await this.#timed('schedule', topic, producer.schedule({ topic, partition, value: id }, { id, at }));
      });
    }
  }

  #read(topic: string, partitions: number, onRecord = (_: ConsumerRecord): void => {}): void {
    const name = `reader of ${topic}`;
    const consumer = this.client(name).consumer({ autoOffsetReset: 'earliest', isolationLevel: 'read_committed' });
    consumer.assign(Array.from({ length: partitions }, (_, partition) => ({ topic, partition })));
    const read = async (): Promise<void> => {
      for (;;) {
        for (const record of await consumer.poll(1_000)) {
          const value = String(record.value);
          onRecord(record);
          this.#awaited.get(value)?.();
          require(this.#awaited.delete(value), 'C4', () => `${value} has arrived twice`);
        }
      }
    };
    this.#background(name, read());
  }

  async #createTopic(name: string, partitions: number): Promise<void> {
    const { leaders } = this.#options;
    const assignments = Array.from({ length: partitions }, (_, partition) => {
      const leader = leaders[partition % leaders.length] as number;
      const followers = this.#world.brokerIds.filter((id) => id !== leader);
      return [leader, ...(partition < 3 ? followers : followers.reverse())];
    });
    await using client = this.client();
    await client.admin().createTopics([{ name, assignments }]).orThrow();
  }

  /** The first request for a group creates the topic of the groups. */
  async #groupIds(prefix: string): Promise<string[]> {
    await using client = this.client();
    await client.consumer({ groupId: 'first' }).committed([{ topic: recordsTopic, partition: 0 }]);
    return this.#keys(prefix, '__consumer_offsets');
  }

  /** For each coordinator, a key that belongs to one of its partitions of the internal topic. */
  #keys(prefix: string, topic: string): string[] {
    const { control } = this.#world;
    let count = 0;
    while (control.replicasOf(topic, count).length > 0) count++;
    return this.#options.coordinators.map((id) => {
      const keys = Array.from({ length: 100 }, (_, number) => `${prefix}-b${id}.${number}`);
      const key = keys.find((each) => control.replicasOf(topic, partitionOf(each, count))[0] === id);
      if (key === undefined) throw new Error(`b${id} leads no partition of ${topic}`);
      return key;
    });
  }

  async #timed<Result>(kind: OperationKind, subject: string, operation: Promise<Result>): Promise<Result> {
    const end = this.timings.begin(kind, subject);
    const result = await operation;
    end();
    return result;
  }

  #repeat(name: string, meanMs: number, step: (number: number) => Promise<void> | void): void {
    const random = this.#world.sim.random.fork(`pauses of ${name}`);
    const { timers } = this.#world.node('admin').runtime;
    const loop = async (): Promise<void> => {
      for (let number = 0; !this.#isStopped; number++) {
        await step(number);
        await sleep(timers, (0.5 + random.nextFloat()) * meanMs * this.#options.slowdown);
      }
    };
    this.#background(name, loop());
  }

  /** An error that reaches an application ends the run. */
  #background(name: string, work: Promise<unknown>): void {
    work.catch((error: unknown) =>
      this.#world.sim.at(0, () => {
        throw error instanceof Violation ? error : new Violation('C15', `${name} failed: ${error}`);
      }),
    );
  }
}
