import {
  type Client,
  type Consumer,
  type ConsumerRecord,
  type Producer,
  ProducerFencedError,
  type ProducerRecord,
  RetriableError,
  type TopicPartition,
} from '@naru/client';
import type { Logger } from '@naru/observability';
import { backoffMs, sleep, type Timers } from '@naru/runtime';
import { ConnectError } from '../api/errors.ts';
import { coalesced } from '../offsets/store.ts';
import { sessionProducers } from './session-producers.ts';
import { type Entry, type LogState, NotLeaderError, type StateLog } from './state-log.ts';

const pollMs = 60_000;
const pauseMsMax = 250;

export interface TopicLogOptions {
  readonly client: Client;
  readonly partitions: readonly TopicPartition[];
  readonly state: LogState;
  /** Set if leaders write in transactions. */
  readonly transactionalId?: string | undefined;
  readonly timers: Timers;
  readonly logger: Logger;
  onChange(): void;
  fail(error: Error): void;
}

/** A compacted topic that is read continuously until its client is closed. */
export class TopicLog implements StateLog {
  readonly #options: TopicLogOptions;
  readonly #consumer: Consumer;
  readonly #producer: Producer;
  readonly #producerOf: (session: AbortSignal) => Producer;
  /** By partition, the offset below which all entries have been applied. */
  readonly #applied: number[];
  readonly #readToEnd = coalesced(async () => {
    for (const end of await this.#consumer.endOffsets(this.#options.partitions))
      await this.#reach(end, Number(end.offset));
  });
  #claim: { readonly term: object; readonly producer: Producer; readonly ready: Promise<void> } | undefined;

  constructor(options: TopicLogOptions) {
    const { client, partitions } = options;
    this.#options = options;
    this.#applied = partitions.map(() => 0);
    this.#producer = client.producer({ lingerMs: 0 });
    this.#producerOf = sessionProducers(client);
    this.#consumer = client.consumer({
      autoOffsetReset: 'earliest',
      isolationLevel: 'read_committed',
    });
    this.#consumer.assign(partitions);
    this.#read().catch(options.fail);
  }

  async write(entries: readonly Entry[]): Promise<void> {
    await Promise.all(entries.map((entry) => this.#producer.send(this.#recordOf(entry))));
  }

  async claim(term: object, session: AbortSignal): Promise<StateLog['write']> {
    const { client, transactionalId } = this.#options;
    if (transactionalId === undefined) return (entries) => this.#writeInSession(entries, session);
    if (this.#claim?.term !== term) {
      void this.#claim?.producer.close({ timeoutMs: 0 });
      const producer = client.producer({ lingerMs: 0, transactionalId });
      this.#claim = { term, producer, ready: producer.initTransactions() };
    }
    const { producer, ready } = this.#claim;
    const giveUp = (error: unknown): never => {
      if (this.#claim?.producer === producer) this.#claim = undefined;
      void producer.close({ timeoutMs: 0 });
      throw error instanceof ProducerFencedError ? new NotLeaderError('another worker has acted as the leader') : error;
    };
    await ready.catch(giveUp);
    return async (entries) => {
      const written = await producer
        .transaction((transaction) => Promise.all(entries.map((entry) => transaction.send(this.#recordOf(entry)))))
        .catch(giveUp);
      // The last stable offset passes a transaction only some time after its commit was confirmed.
      for (const record of written) await this.#reach(record, Number(record.offset) + 1);
    };
  }

  async catchUp(): Promise<number> {
    await this.#readToEnd();
    return this.#applied[0] as number;
  }

  async #writeInSession(entries: readonly Entry[], session: AbortSignal): Promise<void> {
    try {
      const producer = this.#producerOf(session);
      await Promise.all(entries.map((entry) => producer.send(this.#recordOf(entry))));
    } catch (error) {
      throw session.aborted ? new NotLeaderError('this worker is no longer the leader') : error;
    }
  }

  #recordOf([key, value]: Entry): ProducerRecord {
    const { topic } = this.#options.partitions[0] as TopicPartition;
    return { topic, key, value: value === null ? null : JSON.stringify(value) };
  }

  /** Asks for the position, because markers and compaction leave offsets for which no record arrives. */
  async #reach({ topic, partition }: TopicPartition, offset: number): Promise<void> {
    const applied = this.#applied;
    for (let retry = 0; (applied[partition] as number) < offset; retry++) {
      const position = Number(await this.#consumer.position({ topic, partition }));
      // The pause also lets `#read` apply the records below the position.
      await sleep(this.#options.timers, backoffMs(retry, 1, pauseMsMax));
      applied[partition] = Math.max(applied[partition] as number, position);
    }
  }

  async #read(): Promise<never> {
    const { onChange, timers, logger } = this.#options;
    for (;;) {
      try {
        for (const record of await this.#consumer.poll(pollMs)) this.#apply(record);
        onChange();
      } catch (err) {
        if (!(err instanceof RetriableError)) throw err;
        logger.warn({ err }, 'cannot read a storage topic; retrying');
        await sleep(timers, pauseMsMax);
      }
    }
  }

  #apply(record: ConsumerRecord): void {
    const { topic, partition, key, value } = record;
    const { state, logger } = this.#options;
    const offset = Number(record.offset);
    if (offset < (this.#applied[partition] as number)) {
      throw new ConnectError(`the topic ${topic} was truncated or created again: restart the worker`);
    }
    this.#applied[partition] = offset + 1;
    try {
      state.apply(String(key), value === null ? null : JSON.parse(String(value)), offset);
    } catch (error) {
      // The message of a syntax error quotes the value, which may contain passwords.
      const reason = error instanceof SyntaxError ? 'the value is not JSON' : (error as Error).message;
      logger.warn({ topic, partition, offset, reason }, 'skipped an invalid record of a storage topic');
    }
  }
}
