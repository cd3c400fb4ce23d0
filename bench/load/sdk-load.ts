import { randomBytes } from 'node:crypto';
import { setTimeout as delay, setImmediate as nextTurn } from 'node:timers/promises';
import { Client, type Consumer, type Producer, type TopicPartition } from '@naru/client';
import type { System } from '../systems.ts';
import { emptySample, type Load, recordBytes, type Sample, type Workload } from './workloads.ts';

const value = randomBytes(recordBytes);

/** Generates the load of `Load.java` with the SDK, which uses gRPC with Naru and Kafka's protocol with Kafka. */
export class SdkLoad implements Load {
  readonly pid = process.pid;
  readonly #clients: Client[] = [];
  readonly #loops: Promise<void>[] = [];
  #sample = emptySample();
  #isStopped = false;
  #failure: Error | undefined;

  async start(system: System, topic: string, workload: Workload): Promise<void> {
    [this.#isStopped, this.#failure] = [false, undefined];
    const { partitions, settings, backlog, rate, consumers } = workload;
    const connect = (): Client => {
      const client = new Client({ ...system.clientSettings, logger: false });
      this.#clients.push(client);
      return client;
    };
    const producers = Array.from({ length: workload.producers }, () => connect().producer({ ...settings }));
    // These records open the connections and wait for the leader of every partition.
    await Promise.all(
      Array.from({ length: Math.max(partitions, 3 * producers.length) }, (_, i) =>
        producers[Math.floor(i / 3) % producers.length]?.send({ topic, partition: i % partitions, value }),
      ),
    );
    const all = Array.from({ length: partitions }, (_, partition) => ({ topic, partition }));
    for (let i = 0; i < Math.min(partitions, consumers); i++) {
      const share = all.filter(({ partition }) => partition % consumers === i);
      const consumer = connect().consumer({ 'auto.offset.reset': 'latest' });
      this.#spawn(this.#consume(consumer, share, (backlog * share.length) / partitions));
    }
    this.#spawn(this.#produce(producers, topic, rate));
  }

  async sample(): Promise<Sample> {
    if (this.#failure !== undefined) throw this.#failure;
    const sample = this.#sample;
    this.#sample = emptySample();
    return sample;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops.splice(0));
    await Promise.all(this.#clients.splice(0).map((client) => client.close()));
  }

  #spawn(loop: Promise<void>): void {
    const fail = (error: Error): void => {
      this.#failure ??= error;
    };
    this.#loops.push(loop.catch(fail));
  }

  async #produce(producers: readonly Producer[], topic: string, rate: number): Promise<void> {
    const startMs = performance.now();
    for (let i = 0; !this.#isStopped; i++) {
      const dueMs = startMs + (i * 1_000) / rate;
      while (rate > 0 && performance.now() < dueMs) await delay(1);
      const producer = producers[i % producers.length] as Producer;
      const hasRoom = producer.send({ topic, key: `k${i}`, value }, (error) => {
        this.#failure ??= error ?? undefined;
        this.#sample.acknowledged++;
        if (rate > 0) this.#sample.latencies.push(1_000 * (performance.now() - dueMs));
      });
      if (!hasRoom) await producer.ready();
      // The consumers run on the same thread.
      else if (i % 1_000 === 0) await nextTurn();
    }
  }

  async #consume(consumer: Consumer, share: TopicPartition[], backlog: number): Promise<void> {
    consumer.assign(share);
    for (let left = 0; !this.#isStopped; ) {
      if (backlog > 0 && left <= 0) {
        consumer.seekToBeginning(share);
        left = backlog;
      }
      const { length } = await consumer.poll(100);
      left -= length;
      this.#sample.consumed += length;
    }
  }
}
