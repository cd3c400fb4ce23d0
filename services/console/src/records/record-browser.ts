import { type Admin, type ConsumerRecord, type OffsetSpec, RecordDeserializationError } from '@naru/client';
import { HttpError } from '@naru/http';
import type { RecordPage, RecordView, WrittenRecord } from '../api-types.ts';
import type { BrokerView } from '../broker-view.ts';
import { topicNamed } from '../cluster/topics.ts';
import type { ClusterAccess } from '../cluster-access.ts';
import type { Query } from '../query.ts';
import { recordView } from './content.ts';
import { type Cursor, type Direction, formatCursor, parseCursor } from './cursor.ts';
import { type ScanStart, scan } from './merged-scan.ts';
import { Budget, pollReadable, readRanges } from './range-reader.ts';
import { filterOf } from './record-filter.ts';

/** The limits of one request. A longer search continues in the next request. */
const limits = { timeMs: 3_000, bytes: 64 * 1_048_576 };
const recordsMax = 500;
/** The maximum number of partitions that are read together. */
const partitionsMax = 500;
/** How long a live view waits for a record before it sends a new request. */
const tailMs = 10_000;
/** The maximum size of a record that is sent in full. */
const wholeBytesMax = 32 * 1_048_576;

interface Request {
  readonly topic: string;
  readonly query: Query;
  readonly signal: AbortSignal;
}

/** Reads records for the message browser. */
export class RecordBrowser {
  readonly #view: BrokerView;
  readonly #access: ClusterAccess;

  constructor(view: BrokerView, access: ClusterAccess) {
    this.#view = view;
    this.#access = access;
  }

  /**
   * Returns records from the requested partitions in timestamp order. `from` is newest, oldest, offset or time, and
   * `after` continues from an earlier response.
   */
  async page(request: Request): Promise<RecordPage> {
    const { topic, query, signal } = request;
    const { readable, offline } = this.#partitionsOf(request);
    const limit = query.count('limit', { default: 50, min: 1, max: recordsMax });
    const extents = await extentsOf(this.#access.admin, topic, readable);
    const { direction, offsets } = await this.#startOf(request, extents);
    const starts = extents.flatMap((extent) => {
      const offset = offsets.get(extent.partition);
      return offset === undefined ? [] : [{ ...extent, offset }];
    });
    const budget = new Budget(this.#view.runtime.clock, limits);
    const unreadable: RecordView[] = [];
    const result = await this.#access.withConsumer((consumer) =>
      scan(starts, {
        direction,
        limit,
        budget,
        matches: filterOf(query),
        read: (ranges, onRecord) => {
          const onUnreadable = (error: RecordDeserializationError): void => void unreadable.push(unreadableView(error));
          return readRanges(consumer, ranges, {
            topic,
            budget,
            timers: this.#view.runtime.timers,
            signal,
            onRecord,
            onUnreadable,
          });
        },
      }),
    );
    return {
      records: [...unreadable, ...result.records.map((record) => recordView(record))],
      next: result.isAtEnd ? null : formatCursor({ direction, offsets: result.offsets }),
      tail: formatCursor({ direction: 'newer', offsets: new Map(extents.map((e) => [e.partition, e.endOffset])) }),
      scanned: result.scanned,
      isPartial: !result.isAtEnd && result.records.length < limit,
      offline,
    };
  }

  /** Waits for records after the cursor. */
  async tail({ topic, query, signal }: Request): Promise<RecordPage> {
    const cursor = parseCursor(query.needed('after'), topicNamed(this.#view, topic).partitions.length);
    const matches = filterOf(query);
    const budget = new Budget(this.#view.runtime.clock, { ...limits, timeMs: tailMs });
    const offsets = new Map(cursor.offsets);
    const found: ConsumerRecord[] = [];
    let scanned = 0;
    const unreadable: RecordView[] = [];
    const onUnreadable = (error: RecordDeserializationError): void => {
      offsets.set(error.partition as number, Number(error.offset) + 1);
      unreadable.push(unreadableView(error));
    };
    const options = { budget, timers: this.#view.runtime.timers, signal, onUnreadable };
    await this.#access.withConsumer(async (consumer) => {
      const partitions = [...offsets.keys()].map((partition) => ({ topic, partition }));
      consumer.assign(partitions);
      consumer.resume();
      for (const partition of partitions) consumer.seek(partition, offsets.get(partition.partition) as number);
      while (found.length + unreadable.length === 0 && !budget.isSpent) {
        const records = await pollReadable(consumer, budget.remainingMs, options);
        scanned += records.length;
        for (const record of records) {
          budget.take(record);
          offsets.set(record.partition, Number(record.offset) + 1);
          if (matches === undefined || matches(record)) found.push(record);
        }
      }
    });
    const next = formatCursor({ direction: 'newer', offsets });
    // Show only the newest records, because a user cannot read more. The others remain in the topic.
    const shown = [...unreadable, ...found.slice(-recordsMax).map((record) => recordView(record))];
    return { records: shown, next, tail: next, scanned, isPartial: found.length > recordsMax, offline: [] };
  }

  /** Returns one record in full. */
  async whole(request: Request): Promise<RecordView> {
    const found = await this.#find(request);
    return found instanceof RecordDeserializationError ? unreadableView(found) : recordView(found, wholeBytesMax);
  }

  /** Writes a copy of a record to the end of its partition, byte for byte. */
  async resend(request: Request): Promise<WrittenRecord> {
    const found = await this.#find(request);
    if (found instanceof RecordDeserializationError) throw found;
    const { topic, partition, key, value, headers } = found;
    const sent = await this.#access.producer.send({ topic, partition, key, value, headers });
    return { partition: sent.partition, offset: Number(sent.offset) };
  }

  async #find({ topic, query, signal }: Request): Promise<ConsumerRecord | RecordDeserializationError> {
    const { length } = topicNamed(this.#view, topic).partitions;
    const partition = query.count('partition', { default: 0, max: Math.max(0, length - 1) });
    const offset = query.count('offset', { default: 0, max: Number.MAX_SAFE_INTEGER - 1 });
    const budget = new Budget(this.#view.runtime.clock, limits);
    const gone = new HttpError(
      404,
      `${topic}-${partition} has no record at offset ${offset}: it may have been deleted`,
    );
    const [extent] = await extentsOf(this.#access.admin, topic, [partition]);
    if (extent === undefined || offset < extent.firstOffset || offset >= extent.endOffset) throw gone;
    const found: (ConsumerRecord | RecordDeserializationError)[] = [];
    const keep = (record: ConsumerRecord | RecordDeserializationError): void => void found.push(record);
    await this.#access.withConsumer((consumer) =>
      readRanges(consumer, [{ partition, from: offset, to: offset + 1 }], {
        topic,
        budget,
        timers: this.#view.runtime.timers,
        signal,
        onRecord: keep,
        onUnreadable: keep,
      }),
    );
    const [record] = found;
    if (record !== undefined && Number(record.offset) === offset) return record;
    throw gone;
  }

  #partitionsOf({ topic, query }: Request): {
    readonly readable: readonly number[];
    readonly offline: readonly number[];
  } {
    const { partitions } = topicNamed(this.#view, topic);
    const one = query.text('partition');
    const last = partitions.length - 1;
    const asked =
      one === '' ? [...partitions.keys()] : [query.count('partition', { default: 0, max: Math.max(0, last) })];
    if (asked.length > partitionsMax) {
      throw new HttpError(400, `${topic} has ${asked.length} partitions: choose one of them to see its records`);
    }
    const isReadable = (partition: number): boolean => (partitions[partition]?.state?.leader ?? -1) >= 0;
    return { readable: asked.filter(isReadable), offline: asked.filter((partition) => !isReadable(partition)) };
  }

  async #startOf({ topic, query }: Request, extents: readonly Extent[]): Promise<Cursor> {
    const after = query.text('after');
    if (after !== '') return parseCursor(after, topicNamed(this.#view, topic).partitions.length);
    const at = (direction: Direction, offsetOf: (extent: Extent) => number): Cursor => {
      return { direction, offsets: new Map(extents.map((extent) => [extent.partition, offsetOf(extent)])) };
    };
    switch (query.oneOf('from', ['newest', 'oldest', 'offset', 'time'])) {
      case 'newest':
        return at('older', ({ endOffset }) => endOffset);
      case 'oldest':
        return at('newer', ({ firstOffset }) => firstOffset);
      case 'offset': {
        const offset = query.count('offset', { default: 0, max: Number.MAX_SAFE_INTEGER });
        return at('newer', () => offset);
      }
      case 'time': {
        const timestamp = query.count('time', { default: 0, max: Number.MAX_SAFE_INTEGER });
        const partitions = extents.map(({ partition }) => partition);
        const found = await lookUp(this.#access.admin, topic, partitions, { timestamp });
        return at('newer', ({ partition, endOffset }) => found.get(partition) ?? endOffset);
      }
    }
  }
}

type Extent = Omit<ScanStart, 'offset'>;

async function extentsOf(admin: Admin, topic: string, partitions: readonly number[]): Promise<Extent[]> {
  const [first, end] = await Promise.all([
    lookUp(admin, topic, partitions, 'earliest'),
    lookUp(admin, topic, partitions, 'latest'),
  ]);
  return partitions.map((partition) => {
    return { partition, firstOffset: first.get(partition) ?? 0, endOffset: end.get(partition) ?? 0 };
  });
}

async function lookUp(
  admin: Admin,
  topic: string,
  partitions: readonly number[],
  spec: OffsetSpec,
): Promise<ReadonlyMap<number, number | undefined>> {
  if (partitions.length === 0) return new Map();
  const found = await admin.listOffsets(partitions.map((partition) => ({ topic, partition, spec })));
  return new Map(found.map(({ partition, offset }) => [partition, offset === undefined ? undefined : Number(offset)]));
}

function unreadableView({ partition, offset, message }: RecordDeserializationError): RecordView {
  return { partition, offset: Number(offset), timestampMs: 0, key: null, value: null, headers: [], error: message };
}
