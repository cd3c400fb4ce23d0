import { type Client, KafkaError } from '@naru/client';
import type { SeededRandom, SimulatedNode } from '@naru/runtime/simulated';
import type { Transaction } from '../../../services/broker/src/transactions/core/transaction.ts';
import { transactionRecords } from '../../../services/broker/src/transactions/records/transaction-record.ts';
import { Copies, copiesTopic } from '../checkers/copies.ts';
import type { TransactionLogChecker } from '../checkers/transaction-log.ts';
import type { TransactionalRecords } from '../checkers/transactional-records.ts';
import { Copier, transactionalIdOf } from './copier.ts';
import type { TransactionParameters } from './parameters.ts';
import { require } from './violation.ts';
import type { World } from './world.ts';

const topicExists = 36;
/** The interval at which the supervisor checks for copiers without a process. */
const superviseMs = 300;
/** The last epoch of a producer. */
const epochMax = 32_766;

/** The dependencies of the copiers of a run. */
interface Surroundings {
  readonly world: World;
  readonly parameters: TransactionParameters;
  readonly client: Client;
  readonly log: TransactionLogChecker;
  readonly records: TransactionalRecords;
  /** In a restored cluster: a number above those of the attempts that are in the logs. */
  readonly firstAttempt?: number;
}

/** The hosts on which a copier can run. */
export function hostsOf(copier: number): readonly [string, string] {
  return [`t${2 * copier + 1}`, `t${2 * copier + 2}`];
}

/**
 * Transactional producers, each with two machines. During the faults, a copier repeatedly moves to its other machine:
 * after its process was killed, while the process is paused, or while it is still running. A consumer reads the
 * committed records.
 */
export class Copiers {
  readonly #options: Surroundings;
  readonly #random: SeededRandom;
  readonly #copies: Copies;
  /** The running copiers, by host. */
  readonly #running = new Map<string, Copier>();
  #starts = 0;
  #isActive = false;
  #isDisturbed = true;
  #isReading = true;
  failure: unknown;

  constructor(options: Surroundings) {
    this.#options = options;
    this.#copies = new Copies(options.firstAttempt);
    this.#random = options.world.sim.random.fork('copiers');
  }

  get counts(): Copies['counts'] {
    return this.#copies.counts;
  }

  get partitions(): readonly { readonly topic: string; readonly partition: number }[] {
    const { partitions } = this.#options.parameters;
    return Array.from({ length: partitions }, (_, partition) => ({ topic: copiesTopic, partition }));
  }

  get #ids(): readonly number[] {
    return this.#options.parameters.protocols.map((_, id) => id);
  }

  start(): void {
    this.#guard(async () => {
      await this.#createTopic();
      this.#isActive = true;
      this.#supervise();
      this.#disturbLater();
      await this.#read();
    });
  }

  /** Stops injecting copier faults and starting new transactions. */
  pause(): void {
    this.#isActive = false;
    this.#isDisturbed = false;
    for (const node of this.#ids.flatMap(hostsOf).map((host) => this.#node(host))) if (node.paused) node.resume();
  }

  resume(): void {
    this.#isActive = true;
  }

  stopReading(): void {
    this.#isReading = false;
  }

  /** Whether no transaction is open and all committed records have been read. */
  get isSettled(): boolean {
    const { log, records } = this.#options;
    return log.open.length === 0 && this.#names.every((name) => records.unread(name).length === 0);
  }

  get #names(): readonly string[] {
    return this.partitions.map(({ topic, partition }) => `${topic}-${partition}`);
  }

  /** Checks the copies once `isSettled` is true. */
  check(): void {
    const { log, records } = this.#options;
    const visible = this.#names.map((name) => records.visible(name));
    for (const id of this.#ids) this.#copies.check(id, log.offsetOf(id), visible);
    this.#checkStates();
  }

  /** T19: a coordinator's in-memory state matches its log. */
  #checkStates(): void {
    const { world, log } = this.#options;
    for (const [broker, { transactions }] of world.brokers) {
      // A broker that has lost its session is unaware of its successor and keeps an earlier state of the log.
      const current = transactions.shards.filter(({ partition, leaderEpoch }) => {
        return world.control.stateOf('__transaction_state', partition.index)?.leaderEpoch === leaderEpoch;
      });
      for (const [id, state] of current.flatMap((shard) => [...shard.transactions])) {
        const [own, logged] = [encoded(id, state), encoded(id, log.states.get(id))];
        require(own === logged, 'T19', () => `b${broker} has ${id} as ${own}, and the log as ${logged}`);
      }
    }
  }

  describeState(): readonly string[] {
    const unread = this.#names.map((name) => `${name} ${this.#options.records.unread(name).length}`);
    const { commits, aborts } = this.counts;
    const hosts = [...this.#running.keys()];
    return [
      `copiers on ${hosts}: ${commits} commits, ${aborts} aborts; open: ${this.#options.log.open}; unread: ${unread}`,
    ];
  }

  async #createTopic(): Promise<void> {
    const admin = this.#options.client.admin({ 'default.api.timeout.ms': 20_000 });
    const { partitions } = this.#options.parameters;
    const configs = { 'min.insync.replicas': 2, ...this.#options.world.parameters.backup?.topicSettings };
    const topic = { name: copiesTopic, partitions, replicationFactor: 3, configs };
    for (;;) {
      const [made] = await admin
        .createTopics([topic])
        .settled()
        .catch((error: unknown) => {
          if (!(error instanceof KafkaError)) throw error;
          return [{ error }];
        });
      if (made?.error === undefined || made.error.code === topicExists) break;
    }
    await admin.close();
  }

  /** Starts a process for each copier that has none. */
  #supervise(): void {
    for (const id of this.#ids) {
      const hosts = hostsOf(id);
      const hasProcess = hosts.some((host) => this.#running.has(host) && !this.#node(host).paused);
      if (!hasProcess) this.#run(id, hosts.find((host) => !this.#running.has(host)) ?? hosts[0]);
    }
    if (this.#isReading) this.#options.world.sim.at(superviseMs, () => this.#supervise());
  }

  #run(id: number, host: string): void {
    const { world, parameters } = this.#options;
    const node = this.#node(host);
    if (!node.alive) node.restart();
    if (this.#running.has(host)) return;
    const context = { world, parameters, copies: this.#copies, isActive: () => this.#isActive };
    const copier = new Copier(context, id, host, `copier ${id}, process ${++this.#starts}`);
    this.#running.set(host, copier);
    this.#guard(async () => {
      await copier.run();
      if (this.#running.get(host) === copier) this.#running.delete(host);
    });
  }

  #disturbLater(): void {
    this.#options.world.sim.at(100 + this.#random.nextInt(2_000), () => {
      if (!this.#isDisturbed) return;
      const id = this.#random.nextInt(this.#ids.length);
      if (this.#random.chance(0.2)) this.#age(id);
      else this.#move(id);
      this.#disturbLater();
    });
  }

  /** A new process takes over from one that was killed, is paused, or is still running. */
  #move(id: number): void {
    const { sim } = this.#options.world;
    const hosts = hostsOf(id);
    const from = hosts.find((host) => this.#running.has(host) && !this.#node(host).paused);
    if (from === undefined) return;
    const node = this.#node(from);
    const draw = this.#random.nextFloat();
    if (draw < 0.3) {
      node.crash();
      this.#running.delete(from);
    } else if (draw < 0.8) {
      node.pause();
      sim.at(10 + this.#random.nextInt(6_000), () => {
        if (node.paused) node.resume();
      });
    }
    const to = hosts.find((host) => host !== from) as string;
    if (!this.#node(to).paused) this.#run(id, to);
  }

  /**
   * Brings the producer close to its last epoch, as thousands of transactions would. This is possible only in the short
   * interval between two transactions.
   */
  #age(id: number, attempts = 500): void {
    if (attempts === 0 || !this.#isDisturbed) return;
    const transactionalId = transactionalIdOf(id);
    for (const { transactions } of this.#options.world.brokers.values()) {
      for (const shard of transactions.shards) {
        const stored = shard.transactions.get(transactionalId);
        const state = stored && shard.stateOf(transactionalId, stored.updatedMs);
        if (state === undefined || shard.isChanging(transactionalId)) continue;
        if (state.producer.epoch > epochMax / 2) return;
        if (!/empty|complete/.test(state.status)) continue;
        const producer = { ...state.producer, epoch: epochMax - this.#random.nextInt(5) };
        void shard.write(transactionalId, { ...state, producer, previous: undefined });
        return;
      }
    }
    this.#options.world.sim.at(5, () => this.#age(id, attempts - 1));
  }

  async #read(): Promise<void> {
    const { client, records } = this.#options;
    const consumer = client.consumer({
      'auto.offset.reset': 'earliest',
      'isolation.level': 'read_committed',
      'request.timeout.ms': 3_000,
    });
    consumer.assign(this.partitions);
    while (this.#isReading) {
      const read = await consumer.poll(1_000).catch((error: unknown) => {
        if (!(error instanceof KafkaError) || /LogTruncation|OffsetOutOfRange|Corrupt/.test(error.name)) throw error;
        return [];
      });
      for (const { topic, partition, offset, value } of read) {
        records.polled(`${topic}-${partition}`, Number(offset), value?.toString() ?? '');
      }
    }
  }

  #node(host: string): SimulatedNode {
    return this.#options.world.node(host);
  }

  #guard(work: () => Promise<void>): void {
    work().catch((error: unknown) => {
      if (this.#isReading) this.failure ??= error;
    });
  }
}

function encoded(transactionalId: string, state: Transaction | undefined): string {
  const { value } = transactionRecords.encode({ transactionalId, value: state ?? null });
  return Buffer.from(value ?? []).toString('hex');
}
