import { type Client, KafkaError } from '@naru/client';
import { sleep } from '@naru/runtime';
import type { CompactionChecker } from '../checkers/compaction.ts';
import type { PartitionTruth } from '../checkers/truth.ts';
import { require } from './violation.ts';
import type { World } from './world.ts';

const topic = 'table';
const keysCount = 12;
/** Short times, so that a run cleans the log often. */
const configs = {
  'cleanup.policy': 'compact',
  'segment.ms': 400,
  'min.cleanable.dirty.ratio': 0.1,
  'delete.retention.ms': 3_000,
  'file.delete.delay.ms': 200,
};

/** A compacted topic under load, with values and tombstones. All readers must get the same table from it. */
export class Table {
  readonly #world: World;
  readonly #client: Client;
  #isRunning = true;
  failure: unknown;

  constructor(world: World, client: Client) {
    this.#world = world;
    this.#client = client;
  }

  start(): void {
    this.#produce().catch((error: unknown) => {
      this.failure ??= error;
    });
  }

  stop(): void {
    this.#isRunning = false;
  }

  /**
   * Checks C8 and L9 from a client's view, after all faults have ended. Every record that the client reads was
   * committed at its offset, and together they yield the same table as all committed records.
   */
  async check(truth: PartitionTruth, checker: CompactionChecker): Promise<void> {
    const consumer = this.#client.consumer({ 'auto.offset.reset': 'earliest' });
    const place = { topic, partition: 0 };
    consumer.assign([place]);
    const table = new Map<string, string>();
    // Records that were in flight when the producer stopped may be committed during this loop.
    while (Number(await consumer.position(place)) < truth.highWatermark) {
      for (const { key, value, offset } of await consumer.poll(1_000)) {
        require(checker.isAt(truth, Number(offset), key, value), 'C3', () =>
          `${key} at ${offset} of ${topic} is another record than the committed one`);
        if (value === null) table.delete(String(key));
        else table.set(String(key), String(value));
      }
    }
    const [seen, expected] = [asText(table), asText(checker.tableOf(truth))];
    require(seen === expected, 'L9', () => `${topic} reads as ${seen}, expected ${expected}`);
    await consumer.close();
  }

  async #produce(): Promise<void> {
    const { timers, random } = this.#world.node('admin').runtime;
    const admin = this.#client.admin({ 'default.api.timeout.ms': 3_000, 'request.timeout.ms': 1_000 });
    while (this.#isRunning) {
      const [outcome] = await admin
        .createTopics([{ name: topic, partitions: 1, replicationFactor: 3, configs }])
        .settled()
        .catch(ofKafka);
      if (outcome !== undefined && (outcome.error === undefined || outcome.error.code === 36)) break;
      await sleep(timers, 200);
    }
    await admin.close();
    const producer = this.#client.producer({ 'delivery.timeout.ms': 6_000, 'request.timeout.ms': 1_000 });
    for (let number = 0; this.#isRunning; number++) {
      const value = random.nextFloat() < 0.15 ? null : `${number}`;
      producer.send({ topic, key: `k${number % keysCount}`, value }, () => {});
      // A share group receives batches of several records, in which compaction leaves gaps.
      if (this.#world.parameters.queue === undefined) await sleep(timers, 15 + 30 * random.nextFloat());
      else if (number % 7 === 0) await sleep(timers, 600 * random.nextFloat());
    }
    await producer.close({ timeoutMs: 0 });
  }
}

function asText(table: ReadonlyMap<string, string>): string {
  return JSON.stringify([...table].sort(([a], [b]) => (a < b ? -1 : 1)));
}

function ofKafka(error: unknown): [] {
  if (!(error instanceof KafkaError)) throw error;
  return [];
}
