import type { Client } from '@naru/client';

export interface CopierOptions {
  readonly from: string;
  readonly to: string;
}

/**
 * Brokers do not allow less than 6 s. A successor of the copier is the same static member and does not wait for this
 * timeout.
 */
const sessionTimeoutMs = 6_000;

/** Copies each committed record to the same partition of another topic, exactly once. */
export class Copier {
  readonly #client: Client;
  readonly #options: CopierOptions;
  readonly #stopping = new AbortController();
  #onWorking = (): void => {};
  /** Resolves when it has begun to copy. */
  readonly working = new Promise<void>((resolve) => {
    this.#onWorking = resolve;
  });

  constructor(client: Client, options: CopierOptions) {
    this.#client = client;
    this.#options = options;
  }

  async run(): Promise<void> {
    const { from, to } = this.#options;
    const producer = this.#client.producer({ 'transactional.id': 'copier', 'linger.ms': 0 });
    const consumer = this.#client.consumer({
      'group.id': 'copier',
      'group.instance.id': 'copier',
      'session.timeout.ms': sessionTimeoutMs,
      'heartbeat.interval.ms': 500,
      'enable.auto.commit': false,
      'auto.offset.reset': 'earliest',
      'fetch.max.wait.ms': 100,
    });
    consumer.subscribe([from]);
    const { signal } = this.#stopping;
    await consumer.run({ exactlyOnce: producer, signal }, ({ partition, value }, { transaction }) => {
      this.#onWorking();
      void transaction.send({ topic: to, partition, value });
    });
    await consumer.close({ timeoutMs: 3_000 });
    await producer.close({ timeoutMs: 3_000 });
  }

  stop(): void {
    this.#stopping.abort();
  }
}
