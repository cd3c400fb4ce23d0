import { Client, type Producer } from '@naru/client';
import { atRate } from '../pace.ts';
import { type Load, partitions } from './measurements.ts';

/** Generates load with the SDK, which uses gRPC with Naru and Kafka's protocol with Kafka. */
export class SdkLoad implements Load, AsyncDisposable {
  readonly #client: Client;
  readonly #batching: Producer;
  readonly #immediate: Producer;
  #failure: Error | undefined;

  constructor(bootstrapServers: string) {
    this.#client = new Client({ bootstrapServers });
    this.#batching = this.#client.producer({ acks: 'all', 'batch.size': 131_072, 'linger.ms': 5 });
    this.#immediate = this.#client.producer({ acks: 'all', 'linger.ms': 0 });
  }

  async produce(topic: string, records: number, recordBytes: number): Promise<void> {
    const record = { topic, value: Buffer.alloc(recordBytes, 'x') };
    const settled = (error: Error | null): void => {
      this.#failure ??= error ?? undefined;
    };
    for (let i = 0; i < records; i++) if (!this.#batching.send(record, settled)) await this.#batching.ready();
    await this.#flush(this.#batching);
  }

  async producePaced(topic: string, records: number, recordBytes: number, perSecond: number): Promise<number[]> {
    const record = { topic, value: Buffer.alloc(recordBytes, 'x') };
    const latencies: number[] = [];
    await atRate(records, perSecond, (dueMs) => {
      this.#immediate.send(record, (error) => {
        this.#failure ??= error ?? undefined;
        latencies.push(performance.now() - dueMs);
      });
    });
    await this.#flush(this.#immediate);
    return latencies;
  }

  async consume(topic: string, records: number): Promise<void> {
    await using consumer = this.#client.consumer({ 'auto.offset.reset': 'earliest', 'max.poll.records': 5_000 });
    consumer.assign(Array.from({ length: partitions }, (_, partition) => ({ topic, partition })));
    for (let received = 0; received < records; ) {
      const { length } = await consumer.poll(30_000);
      if (length === 0) throw new Error(`only ${received} of ${records} records arrived`);
      received += length;
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#client.close();
  }

  async #flush(producer: Producer): Promise<void> {
    await producer.flush();
    if (this.#failure !== undefined) throw this.#failure;
  }
}
