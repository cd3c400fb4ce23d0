import { type Admin, Client, type ClientLogger, type Consumer, type Producer, type ProducerRecord } from '@naru/client';
import { sessionProducers } from '../storage/session-producers.ts';
import { ensureStorageTopic } from '../storage/storage-topic.ts';
import type { Environment } from '../worker/environment.ts';
import { coalesced, type OffsetStore, OffsetTable, type StoredOffset } from './store.ts';

/** A poll that finds only transaction markers returns after this time. */
const pollMs = 50;
const stallWarningMs = 30_000;
/** The topic is read from its beginning after this pause, because compaction may have removed unread tombstones. */
const staleMs = 600_000;

export function offsetRecord(topic: string, { key, offset }: StoredOffset): ProducerRecord {
  return { topic, key, value: offset === null ? null : JSON.stringify(offset) };
}

/** The offsets of distributed workers, in a compacted topic with Kafka Connect's format. It is read on demand. */
export class TopicStore implements OffsetStore {
  readonly #topic: string;
  readonly #environment: Environment;
  readonly #log: ClientLogger;
  readonly #client: Client;
  readonly #admin: Admin;
  readonly #consumer: Consumer;
  readonly #producer: Producer;
  readonly #producerOf: (session: AbortSignal) => Producer;
  readonly #catchUp = coalesced(() => this.#readToEnd());
  #table = new OffsetTable();
  #staleAtMs = Number.NEGATIVE_INFINITY;

  constructor(topic: string, environment: Environment, log: ClientLogger) {
    const { connection, runtime } = environment;
    this.#topic = topic;
    this.#environment = environment;
    this.#log = log;
    this.#client = new Client({ ...connection, 'client.id': 'connect-offsets', runtime, logger: log });
    this.#admin = this.#client.admin();
    this.#consumer = this.#client.consumer({ autoOffsetReset: 'earliest', isolationLevel: 'read_committed' });
    this.#producer = this.#client.producer({ lingerMs: 0 });
    this.#producerOf = sessionProducers(this.#client);
  }

  async read(connector: string): Promise<readonly StoredOffset[]> {
    await this.#catchUp();
    return this.#table.of(connector);
  }

  async write(offsets: readonly StoredOffset[], session?: AbortSignal): Promise<void> {
    const producer = session === undefined ? this.#producer : this.#producerOf(session);
    await producer.sendMany(offsets.map((offset) => offsetRecord(this.#topic, offset)));
  }

  close(): Promise<void> {
    return this.#client.close({ timeoutMs: 0 });
  }

  async #startOver(): Promise<void> {
    const partitions = await ensureStorageTopic(this.#admin, 'offset', this.#environment);
    this.#consumer.assign(partitions);
    this.#consumer.seekToBeginning(partitions);
    this.#table = new OffsetTable();
  }

  /** The end includes open transactions, because their offsets may be committed at any moment. */
  async #readToEnd(): Promise<void> {
    const consumer = this.#consumer;
    const { clock } = this.#environment.runtime;
    if (clock.monotonicMs() > this.#staleAtMs) await this.#startOver();
    this.#staleAtMs = clock.monotonicMs() + staleMs;
    const queries = consumer.assignment().map((partition) => ({ ...partition, spec: 'latest' as const }));
    let warnAtMs = clock.monotonicMs() + stallWarningMs;
    for (const end of await this.#admin.listOffsets(queries, { isolationLevel: 'read_uncommitted' })) {
      while ((await consumer.position(end)) < (end.offset ?? 0n)) {
        for (const { key, value, partition, offset } of await consumer.poll(pollMs)) {
          try {
            this.#table.set(String(key), value === null ? null : JSON.parse(String(value)));
          } catch {
            this.#log.warn({ topic: this.#topic, partition, offset }, 'skipped a record that is not a source offset');
          }
        }
        if (clock.monotonicMs() < warnAtMs) continue;
        warnAtMs += stallWarningMs;
        const where = { topic: end.topic, partition: end.partition };
        this.#log.warn(where, 'still reading source offsets; an open transaction may be blocking the partition');
      }
    }
  }
}
