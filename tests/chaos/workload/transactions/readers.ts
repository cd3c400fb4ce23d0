import type { Client } from '@naru/client';
import { delay, monotonicMs } from '../../../harness/faults/monotonic.ts';
import { lastValue, type TransactionalRead, type View, views } from './transaction-history.ts';

export interface ReadersOptions {
  /** Written by the writers. */
  readonly source: string;
  /** Written by the copier. */
  readonly copies: string;
  readonly partitions: number;
}

/** Consumers that read the topics of the writers and the copier with both isolation levels. */
export class Readers {
  readonly #client: Client;
  readonly #options: ReadersOptions;
  readonly #write: (read: TransactionalRead) => void;
  readonly #stopping = new AbortController();
  #reading: Promise<readonly string[]> | undefined;

  constructor(client: Client, options: ReadersOptions, write: (read: TransactionalRead) => void) {
    this.#client = client;
    this.#options = options;
    this.#write = write;
  }

  start(): void {
    this.#reading = this.#readAll(false);
  }

  /**
   * Appends a non-transactional record to each partition. A reader receives that record once all earlier transactions
   * have completed, and the copier copies it. Throws if such a record is still missing after `timeoutMs`.
   */
  async finish(timeoutMs: number): Promise<void> {
    const producer = this.#client.producer();
    const { source: topic, partitions } = this.#options;
    await Promise.all(
      Array.from({ length: partitions }, (_, partition) => producer.send({ topic, partition, value: lastValue })),
    );
    await producer.close();
    await this.#expect(this.#reading, timeoutMs);
  }

  /** Reads everything again. */
  async readAgain(timeoutMs: number): Promise<void> {
    await this.#expect(this.#readAll(true), timeoutMs);
  }

  async #expect(reading: Promise<readonly string[]> | undefined, timeoutMs: number): Promise<void> {
    const timer = setTimeout(() => this.#stopping.abort(), timeoutMs);
    const missing = (await reading) ?? [];
    clearTimeout(timer);
    if (missing.length > 0) throw new Error(`after ${timeoutMs} ms the end was not read by ${missing.join(', ')}`);
  }

  /** Returns the partitions whose last record was not read. */
  async #readAll(isFinal: boolean): Promise<readonly string[]> {
    return (await Promise.all(views.map((view) => this.#read(view, isFinal)))).flat();
  }

  async #read(view: View, isFinal: boolean): Promise<readonly string[]> {
    const { source, copies, partitions } = this.#options;
    const topic = view === 'copies' ? copies : source;
    const consumer = this.#client.consumer({
      'auto.offset.reset': 'earliest',
      'isolation.level': view === 'uncommitted' ? 'read_uncommitted' : 'read_committed',
      'fetch.max.wait.ms': 200,
    });
    const left = new Set(Array.from({ length: partitions }, (_, partition) => partition));
    consumer.assign([...left].map((partition) => ({ topic, partition })));
    while (left.size > 0 && !this.#stopping.signal.aborted) {
      try {
        for (const { partition, offset, value } of await consumer.poll(300)) {
          const text = Buffer.from(value ?? '').toString();
          this.#write({ view, isFinal, partition, offset: Number(offset), value: text, atMs: monotonicMs() });
          if (text === lastValue) left.delete(partition);
        }
      } catch (error) {
        process.stderr.write(`${view}: ${(error as Error).name}: ${(error as Error).message}\n`);
        await delay(200);
      }
    }
    await consumer.close();
    return [...left].map((partition) => `${view} ${topic}-${partition}`);
  }
}
