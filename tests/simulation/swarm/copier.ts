import { errorCodes } from '@naru/kafka-protocol';
import { BatchBuilder } from '@naru/record';
import type { broker } from '@naru/rpc';
import { type Runtime, sleep } from '@naru/runtime';
import type { SeededRandom } from '@naru/runtime/simulated';
import { type Copies, copiesGroup, copiesTopic, targetsOf } from '../checkers/copies.ts';
import { outdatedLeaders } from './outdated-leaders.ts';
import type { TransactionParameters } from './parameters.ts';
import { NoAnswer, TransactionCalls } from './transaction-calls.ts';
import type { World } from './world.ts';

/** Transient errors, after which a client retries its request. */
const passing: ReadonlySet<number> = new Set([
  errorCodes.UNKNOWN_TOPIC_OR_PARTITION,
  errorCodes.NOT_LEADER_OR_FOLLOWER,
  errorCodes.REQUEST_TIMED_OUT,
  errorCodes.COORDINATOR_LOAD_IN_PROGRESS,
  errorCodes.COORDINATOR_NOT_AVAILABLE,
  errorCodes.NOT_COORDINATOR,
  errorCodes.NOT_ENOUGH_REPLICAS,
  errorCodes.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  errorCodes.CONCURRENT_TRANSACTIONS,
  errorCodes.UNSTABLE_OFFSET_COMMIT,
]);
/** Another producer has the transactional id, or the coordinator has aborted the transaction. */
const fenced: ReadonlySet<number> = new Set([
  errorCodes.PRODUCER_FENCED,
  errorCodes.INVALID_PRODUCER_EPOCH,
  errorCodes.INVALID_PRODUCER_ID_MAPPING,
]);
const retryMs = 20;
const numbersMax = 4;

/** The transaction cannot be continued. The producer initializes again with its current id and epoch. */
class Broken extends Error {}
class Fenced extends Error {}

export interface CopierContext {
  readonly world: World;
  readonly parameters: TransactionParameters;
  readonly copies: Copies;
  /** Whether copiers begin new transactions. */
  readonly isActive: () => boolean;
}

/**
 * One process that copies a stream of numbers exactly once. It writes each number to two partitions and commits its
 * position in the same transaction. The next process with the same transactional id resumes at that position.
 */
export class Copier {
  readonly id: number;
  readonly #name: string;
  readonly #context: CopierContext;
  readonly #runtime: Runtime;
  readonly #random: SeededRandom;
  readonly #calls: TransactionCalls;
  readonly #sequences = new Map<number, number>();
  #producer: broker.Producer | undefined;
  #position = 0;

  /** `name` must be unique among the processes. */
  constructor(context: CopierContext, id: number, host: string, name: string) {
    const { world, parameters } = context;
    this.id = id;
    this.#name = name;
    this.#context = context;
    this.#runtime = world.node(host).runtime;
    this.#random = world.sim.random.fork(name);
    const protocol = parameters.protocols[id] ?? 'ours';
    const leaders = outdatedLeaders(world, this.#runtime.clock, this.#random);
    this.#calls = new TransactionCalls(leaders, this.#runtime, { transactionalId: transactionalIdOf(id), protocol });
  }

  /** Returns when another process has taken over the transactional id. */
  async run(): Promise<void> {
    try {
      for (;;) await this.#work();
    } catch (error) {
      if (!(error instanceof Fenced)) throw error;
    }
  }

  async #work(): Promise<void> {
    try {
      await this.#begin();
      for (;;) {
        if (this.#context.isActive()) await this.#copy();
        else await this.#pause(100);
      }
    } catch (error) {
      if (!(error instanceof Broken || error instanceof NoAnswer)) throw error;
    }
  }

  async #begin(): Promise<void> {
    const { copies, parameters } = this.#context;
    const claim = this.#producer;
    const { producer } = await this.#repeat(() => this.#calls.begin(parameters.timeoutMs, claim), true);
    this.#continueAs(producer);
    const known = copies.positionOf(this.id);
    const source = { group: copiesGroup, topic: copiesTopic, partition: this.id };
    const { offset } = await this.#repeat(() => this.#calls.committedOffset(source), true);
    copies.found(this.id, offset, known);
    this.#position = offset;
  }

  #continueAs(producer: broker.Producer | undefined): void {
    const before = this.#producer;
    if (producer === undefined || (producer.id === before?.id && producer.epoch === before.epoch)) return;
    this.#context.copies.given(this.#name, producer);
    this.#producer = producer;
    this.#sequences.clear();
  }

  /** Runs one transaction. */
  async #copy(): Promise<void> {
    const { copies } = this.#context;
    const end = this.#position + 1 + this.#random.nextInt(numbersMax);
    const attempt = copies.attempt(this.id);
    const steps = [() => this.#send(end, attempt), () => this.#commitOffset(end)];
    if (this.#random.chance(0.3)) steps.reverse();
    for (const step of steps) {
      await step();
      await this.#pause(this.#random.chance(0.1) ? 300 : (this.#context.parameters.pauseMs ?? 10));
    }
    const isCommit = this.#random.chance(0.8);
    // Without a separate epoch for each transaction, a retried request could end the next transaction (row 44).
    const { producer } = await this.#repeat(() => this.#end(isCommit), this.#calls.protocol !== 'first');
    copies.ended(this.id, attempt, isCommit ? end : undefined);
    this.#continueAs(producer);
    if (isCommit) this.#position = end;
  }

  async #send(end: number, attempt: number): Promise<void> {
    const { partitions } = this.#context.parameters;
    const values = new Map<number, string[]>();
    for (let number = this.#position; number < end; number++) {
      for (const partition of targetsOf(number, partitions)) {
        values.set(partition, [...(values.get(partition) ?? []), `${this.id}/${number}/${attempt}`]);
      }
    }
    const producer = this.#producer as broker.Producer;
    await this.#repeat(async () => {
      return { errorCode: await this.#calls.addPartitions(producer, copiesTopic, [...values.keys()]) };
    });
    // Waits for all responses before continuing.
    const results = await Promise.allSettled(
      [...values].map(([partition, ofPartition]) => this.#produce(producer, partition, ofPartition)),
    );
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  async #produce({ id, epoch }: broker.Producer, partition: number, values: readonly string[]): Promise<void> {
    const sequence = this.#sequences.get(partition) ?? 0;
    const builder = new BatchBuilder({ isTransactional: true, capacityBytes: 256 });
    builder.setProducer(id, epoch, sequence);
    for (const value of values) builder.append(null, Buffer.from(value), this.#runtime.clock.wallMs());
    const batch = { topic: copiesTopic, partition, records: builder.close() };
    await this.#repeat(async () => ({ errorCode: await this.#calls.produce(batch) }), true);
    this.#sequences.set(partition, sequence + values.length);
  }

  async #commitOffset(offset: number): Promise<void> {
    const committed = { group: copiesGroup, topic: copiesTopic, partition: this.id, offset };
    const producer = this.#producer as broker.Producer;
    await this.#repeat(async () => ({ errorCode: await this.#calls.commitOffset(producer, committed) }));
  }

  #end(isCommit: boolean): ReturnType<TransactionCalls['end']> {
    return this.#calls.end(this.#producer as broker.Producer, isCommit);
  }

  /** `mayRepeat`: the request may be retried even if the previous attempt received no response. */
  async #repeat<Answer extends { readonly errorCode: number }>(
    ask: () => Promise<Answer>,
    mayRepeat = false,
  ): Promise<Answer> {
    for (;;) {
      const answer = await ask().catch((error: unknown) => {
        if (error instanceof NoAnswer && mayRepeat) return undefined;
        throw error;
      });
      const errorCode = answer?.errorCode ?? errorCodes.REQUEST_TIMED_OUT;
      if (answer !== undefined && errorCode === errorCodes.NONE) return answer;
      if (fenced.has(errorCode)) throw new Fenced();
      if (!passing.has(errorCode)) throw new Broken(`error ${errorCode}`);
      await sleep(this.#runtime.timers, retryMs);
    }
  }

  #pause(msMax: number): Promise<void> {
    return sleep(this.#runtime.timers, this.#random.nextInt(msMax + 1));
  }
}

export function transactionalIdOf(copier: number): string {
  return `copier-${copier}`;
}
