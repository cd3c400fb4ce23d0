import { setTimeout as delay } from 'node:timers/promises';
import { Client } from '@naru/client';
import { createTopic } from '../../harness/topics.ts';

const topic = 'orders';
const recordsPerTurn = 20;
const turnMs = 100;

/** Writes records and reads them with a group, until it is closed. */
export class Traffic implements AsyncDisposable {
  readonly #client: Client;
  readonly #stop = new AbortController();
  #work: Promise<unknown> = Promise.resolve();

  private constructor(client: Client) {
    this.#client = client;
  }

  static async start(bootstrapServers: string): Promise<Traffic> {
    const client = new Client({ bootstrapServers });
    await createTopic(client, { name: topic, partitions: 6, replicationFactor: 3 });
    const traffic = new Traffic(client);
    traffic.#work = Promise.all([traffic.#produce(), traffic.#consume()]);
    // A failure is reported when the traffic ends.
    traffic.#work.catch(() => {});
    return traffic;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    try {
      await this.#work;
    } finally {
      await this.#client.close();
    }
  }

  async #produce(): Promise<void> {
    await using producer = this.#client.producer({ acks: 'all' });
    // Only a topic with scheduled records has their metrics.
    await producer.schedule({ topic, value: 'later' }, { delayMs: 3_600_000 });
    while (!this.#stop.signal.aborted) {
      const sent = Array.from({ length: recordsPerTurn }, (_, i) =>
        producer.send({ topic, value: Buffer.from(`${i}`) }),
      );
      await Promise.all(sent);
      await delay(turnMs);
    }
  }

  async #consume(): Promise<void> {
    await using consumer = this.#client.consumer({ groupId: 'billing', 'auto.commit.interval.ms': 500 });
    consumer.subscribe([topic]);
    while (!this.#stop.signal.aborted) await consumer.poll(turnMs);
  }
}
