import { type Client, type Consumer, KafkaError } from '@naru/client';
import type { SeededRandom } from '@naru/runtime/simulated';
import { type CommittedLog, endOf, firstDifference, isVisible } from '../checkers/committed-logs.ts';
import { compactedTopics } from '../checkers/compaction.ts';
import { textOf } from '../checkers/share-records.ts';
import { require } from '../swarm/violation.ts';

/** B3, rows 107, 108: a consumer finds every retained record by its offset and by its time, wherever it is stored. */
export class OldReads {
  readonly #consumer: Consumer;
  readonly #isReadCommitted: boolean;

  constructor(client: Client, isReadCommitted: boolean) {
    this.#isReadCommitted = isReadCommitted;
    this.#consumer = client.consumer({
      'auto.offset.reset': 'none',
      'isolation.level': isReadCommitted ? 'read_committed' : 'read_uncommitted',
      'default.api.timeout.ms': 2_000,
      'request.timeout.ms': 2_000,
    });
  }

  /** Reads at a random place. The attempt may time out, but it must not get a wrong response. */
  async sample(log: CommittedLog, random: SeededRandom): Promise<void> {
    if (endOf(log) <= log.deletableBelow) return;
    const offset = log.deletableBelow + random.nextInt(endOf(log) - log.deletableBelow);
    try {
      if (random.chance(0.3)) return await this.#lookUp(log, offset);
      this.#seek(log, offset);
      await this.#poll(log, offset);
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      const isLoss = /LogTruncation|OffsetOutOfRange|Corrupt/.test(error.name);
      require(!isLoss || offset < log.deletableBelow, 'B3', () => `${log.name}@${offset}: ${error.message}`);
    } finally {
      this.#consumer.assign([]);
    }
  }

  async readWhole(log: CommittedLog): Promise<void> {
    const lastOffset = this.#readable(log).at(-1)?.offset ?? -1;
    this.#seek(log, log.deletableBelow);
    for (let offset = log.deletableBelow; offset <= lastOffset; ) offset = await this.#poll(log, offset);
    this.#consumer.assign([]);
  }

  #seek({ topic, partition }: CommittedLog, offset: number): void {
    this.#consumer.assign([{ topic, partition }]);
    this.#consumer.seek({ topic, partition }, BigInt(offset));
  }

  #readable({ scan }: CommittedLog): CommittedLog['scan']['records'] {
    return this.#isReadCommitted ? scan.records.filter(isVisible) : scan.records;
  }

  /** Returns the offset after the last record. */
  async #poll(log: CommittedLog, fromOffset: number): Promise<number> {
    const found = (await this.#consumer.poll(1_000)).map(({ offset, key, value }) => {
      return { offset: Number(offset), key: textOf(key), value: textOf(value) };
    });
    const expected = this.#readable(log).filter(({ offset }) => offset >= fromOffset);
    const difference = firstDifference(found, expected.slice(0, found.length));
    require(difference === undefined, 'B3', () => `a read of ${log.name} from ${fromOffset}: ${difference}`);
    return (found.at(-1)?.offset ?? fromOffset - 1) + 1;
  }

  async #lookUp(log: CommittedLog, offset: number): Promise<void> {
    const { topic, partition, name, scan } = log;
    const [start] = await this.#consumer.beginningOffsets([{ topic, partition }]);
    require(Number(start?.offset) <= log.deletableBelow, 'B3', () => `${name} begins at ${start?.offset}`);
    const timestamp = scan.timestamps.get(offset) ?? 0;
    const [found] = await this.#consumer.offsetsForTimes([{ topic, partition, timestamp }]);
    // A new leader hides the records above its high watermark, and a deletion may or may not have taken effect.
    if (found?.offset === undefined || found.offset < 0n || log.deletableBelow > 0) return;
    const [expected] = scan.timestamps.entries().find(([, timestampMs]) => timestampMs >= timestamp) ?? [];
    require(Number(found.offset) === expected, 'B3', () =>
      `${name}: the first record since ${timestamp} is at ${expected}, not at ${found.offset}`);
  }
}

/** Whether all records of the log stay until they are deleted on request. */
export function keepsRecords({ topic }: CommittedLog): boolean {
  return !compactedTopics.has(topic) && topic !== 'churn';
}
