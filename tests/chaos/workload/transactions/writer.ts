import { type Client, KafkaError, type Producer } from '@naru/client';
import { delay, monotonicMs } from '../../../harness/faults/monotonic.ts';
import { encodeRecord, type TransactionOutcome, type WriterEvent } from './transaction-history.ts';

export interface WriterOptions {
  /** The writer creates one producer for each id. */
  readonly transactionalIds: readonly string[];
  /** The number of earlier processes that used these ids. */
  readonly life: number;
  readonly topic: string;
  readonly partitions: number;
  readonly timeoutMs: number;
  /** How long a commit waits for its response. */
  readonly maxBlockMs: number;
}

class PlannedAbort extends Error {}

const recordsMax = 8;
/** The delay makes it likely that a process dies while a transaction is open. */
const workMs = 40;
const pauseMs = 40;
const abortShare = 0.2;

/** Writes transactions until it is stopped, or until another process has one of its transactional ids. */
export class Writer {
  readonly #client: Client;
  readonly #options: WriterOptions;
  readonly #write: (event: WriterEvent) => void;
  #isStopping = false;
  #onWorking = (): void => {};
  readonly #workingIds = new Set<string>();
  /** Resolves when each producer has ended a transaction. */
  readonly working = new Promise<void>((resolve) => {
    this.#onWorking = resolve;
  });

  constructor(client: Client, options: WriterOptions, write: (event: WriterEvent) => void) {
    this.#client = client;
    this.#options = options;
    this.#write = write;
  }

  async run(): Promise<void> {
    await Promise.all(this.#options.transactionalIds.map((id) => this.#produce(id)));
  }

  /**
   * Each producer stops after its current transaction. Its first transaction completes any transaction that an earlier
   * process left open.
   */
  stop(): void {
    this.#isStopping = true;
  }

  async #produce(transactionalId: string): Promise<void> {
    const producer = this.#client.producer({
      'transactional.id': transactionalId,
      'transaction.timeout.ms': this.#options.timeoutMs,
      'max.block.ms': this.#options.maxBlockMs,
      'linger.ms': 0,
    });
    let hasEnded = false;
    for (let number = 0; !(hasEnded && this.#isStopping); number++) {
      try {
        await this.#transact(producer, `${transactionalId}.${this.#options.life}/${number}`);
        hasEnded = true;
        if (this.#workingIds.add(transactionalId).size === this.#options.transactionalIds.length) this.#onWorking();
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error;
        if (error.fatal) this.#isStopping = true;
        if (error.fatal) throw error;
      }
      await delay(pauseMs * Math.random());
    }
    await producer.close({ timeoutMs: 0 });
  }

  async #transact(producer: Producer, transaction: string): Promise<void> {
    const { topic, partitions: count } = this.#options;
    const size = 1 + Math.floor(Math.random() * recordsMax);
    const partitions = Array.from({ length: size }, () => Math.floor(Math.random() * count));
    const offsets: number[] = [];
    let begun: 'no' | 'open' | 'committing' = 'no';
    const end = (outcome: TransactionOutcome, error?: string): void =>
      this.#write({
        kind: 'end',
        transaction,
        outcome,
        offsets: outcome === 'committed' ? offsets : [],
        error,
        atMs: monotonicMs(),
      });
    try {
      await producer.transaction(async (open) => {
        this.#write({ kind: 'begin', transaction, partitions, atMs: monotonicMs() });
        begun = 'open';
        const sent = Promise.all(
          partitions.map(async (partition, index) => {
            const record = { topic, partition, value: encodeRecord(transaction, index, size) };
            offsets[index] = Number((await open.send(record)).offset);
          }),
        );
        // The commit reports the error.
        sent.catch(() => undefined);
        if (Math.random() < abortShare) {
          if (Math.random() < 0.7) await sent;
          throw new PlannedAbort();
        }
        await delay(workMs * Math.random());
        this.#write({ kind: 'commit', transaction, atMs: monotonicMs() });
        begun = 'committing';
      });
      end('committed');
    } catch (error) {
      if (error instanceof PlannedAbort) {
        end('aborted');
        return;
      }
      if (begun !== 'no') {
        const isUnknown = begun === 'committing' && error instanceof KafkaError && error.outcome === 'indefinite';
        end(isUnknown ? 'unknown' : 'aborted', `${(error as Error).name}: ${(error as Error).message}`);
      }
      throw error;
    }
  }
}
