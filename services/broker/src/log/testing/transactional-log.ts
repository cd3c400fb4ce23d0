import {
  type AbortedRange,
  batchesOf,
  CommittedBatches,
  encodeBatch,
  encodeMarker,
  RecordReader,
  readMarker,
  type TransactionMarker,
} from '@naru/record';
import type { FetchedBatches } from '../log-types.ts';
import type { PartitionLog } from '../partition-log.ts';
import type { LogWorld } from './log-world.ts';

export interface TransactionalBatch {
  readonly producerId: number;
  readonly epoch?: number;
  readonly sequence?: number;
  readonly keys?: readonly string[];
  readonly isTransactional?: boolean;
  readonly timestampMs?: number;
}

let counter = 0;

/** A batch with a record for each key; the values are unique and have the same size. */
export function transactionalBatch(fields: TransactionalBatch): Uint8Array {
  const { producerId, epoch = 0, sequence = 0, keys = ['k'], isTransactional = true, timestampMs = 1_000 } = fields;
  const records = keys.map((key) => ({
    key: Buffer.from(key),
    value: Buffer.from(`v${String(counter++).padStart(7, '0')}`),
    timestampMs,
  }));
  return encodeBatch({ producerId, producerEpoch: epoch, baseSequence: sequence, isTransactional, records });
}

export function marker(
  producerId: number,
  outcome: TransactionMarker['outcome'],
  { producerEpoch = 0, coordinatorEpoch = 0 } = {},
): Uint8Array {
  return encodeMarker({ producerId, producerEpoch, outcome, coordinatorEpoch }, 1_000);
}

export interface SeenRecord {
  readonly offset: number;
  readonly key: string;
  readonly value: string;
}

/** Returns the records that a `read_committed` consumer delivers from a fetch response, as Kafka's consumers do. */
export function committedIn(read: FetchedBatches, from: number): SeenRecord[] {
  return recordsIn(read.records, read.aborted ?? []).filter(({ offset }) => offset >= from);
}

function recordsIn(parts: readonly Uint8Array[], aborted: readonly AbortedRange[]): SeenRecord[] {
  const filter = new CommittedBatches(aborted);
  const seen: SeenRecord[] = [];
  for (const { header, bytes } of batchesOf(Buffer.concat(parts))) {
    if (filter.isAborted(header, bytes) || header.isControl) continue;
    for (const reader = new RecordReader(bytes); reader.next(); ) {
      const [key, value] = [reader.key, reader.value].map((field) => Buffer.from(field ?? []).toString());
      seen.push({ offset: reader.offset, key: key as string, value: value as string });
    }
  }
  return seen;
}

/** A batch in the log: data of a transaction, data outside of one, or a marker. */
interface Written {
  readonly offset: number;
  readonly producerId: number;
  readonly kind: 'data' | 'plain' | TransactionMarker['outcome'];
}

/** Records every batch that was written, and derives the outcome of each transaction from them. */
export class NaiveReader {
  #written: Written[] = [];

  /** Called with the bytes that were appended, which have their offsets. */
  appended(records: Uint8Array): void {
    for (const { header, bytes } of batchesOf(records)) {
      const kind = readMarker(bytes)?.outcome ?? (header.isTransactional ? 'data' : 'plain');
      this.#written.push({ offset: header.baseOffset, producerId: header.producerId, kind });
    }
  }

  truncated(logEndOffset: number): void {
    this.#written = this.#written.filter(({ offset }) => offset < logEndOffset);
  }

  /** Producer ids of the open transactions. */
  get open(): number[] {
    return [...new Set(this.#undecided.map(({ producerId }) => producerId))].sort((a, b) => a - b);
  }

  /** The first offset of the earliest open transaction. */
  get firstOpen(): number | undefined {
    return this.#undecided[0]?.offset;
  }

  get #undecided(): readonly Written[] {
    return this.#written.filter((one) => one.kind === 'data' && this.#endOf(one) === undefined);
  }

  /** Returns those of the records that are committed. */
  committed(records: readonly SeenRecord[]): SeenRecord[] {
    return records.filter(({ offset }) => {
      const batch = this.#written.findLast((one) => one.offset <= offset) as Written;
      return batch.kind === 'plain' || (batch.kind === 'data' && this.#endOf(batch) === 'commit');
    });
  }

  #endOf({ offset, producerId }: Written): Written['kind'] | undefined {
    const isEnd = ({ kind }: Written): boolean => kind === 'commit' || kind === 'abort';
    return this.#written.find((one) => one.offset > offset && one.producerId === producerId && isEnd(one))?.kind;
  }
}

/** Reads a range as a consumer with `read_committed` does, and the same bytes without a filter. */
export async function readBoth(
  world: LogWorld,
  log: PartitionLog,
  range: { readonly from: number; readonly maxBytes: number },
): Promise<{ readonly committed: SeenRecord[]; readonly all: SeenRecord[]; readonly nextOffset: number }> {
  const { from, maxBytes } = range;
  const upTo = log.committed.lastStableOffset(log.logEndOffset);
  const read =
    log.committed.readNow(from, maxBytes, upTo) ?? (await world.complete(log.committed.read(from, maxBytes, upTo)));
  if (read.kind !== 'batches') throw new Error(`read at ${from}: ${JSON.stringify(read)}`);
  const all = recordsIn(read.records, []).filter(({ offset }) => offset >= from);
  return { committed: committedIn(read, from), all, nextOffset: read.nextOffset };
}
