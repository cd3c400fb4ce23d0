import { int64, readInt64 } from '../serialization/int64.ts';
import type { SerdeOf } from '../serialization/serde-of.ts';
import { compacted, deletedAfter } from './changelog-configs.ts';
import { copyInto } from './engine/bytes.ts';
import type { Row, Rows } from './rows.ts';
import { Segments } from './segments.ts';
import { StoreCodec, type StoreSerdes } from './store-codec.ts';
import type { RestorableStore, StoreDefinition, StoreHost } from './store-definition.ts';
import { type Span, timeBytes, timedKey, timeWithKey } from './timed-keys.ts';

/** Stores the records of one side of a stream-stream join, for later records of the other side. */
export interface JoinWindowStore<K, V> {
  /** Whether a record with this timestamp would be ignored. */
  hasExpired(time: number): boolean;
  put(key: K, value: V | null, time: number): void;
  fetch(key: K, times: Span): Iterable<Row<V>>;
}

export function joinWindowStore<K, V>(
  name: string,
  serdes: StoreSerdes<K, V>,
  retention: number,
): StoreDefinition<string, JoinWindowStore<K, V>> {
  const open = (host: StoreHost): JoinWindowStore<K, V> & RestorableStore => {
    const codec = new StoreCodec(serdes, host.changelogTopic);
    const segments = new Segments(host, retention, timeBytes);
    let number = host.numbers.get('sequence') ?? 0;
    return {
      hasExpired: (time) => time < segments.earliest,
      put: (key, value, time) => {
        // The sequence number keeps records with the same key and timestamp distinct.
        number = (number + 1) & 0x7fff_ffff;
        host.numbers.set('sequence', number);
        const bytes = timedKey(codec.keyBytes(key), time, number);
        const written = codec.valueBytes(value);
        if (written !== null && time < segments.earliest) host.onExpired?.();
        if (written !== null) segments.set(bytes, { value: written, timestamp: time });
        host.logChange({ key: bytes, value: written, timestamp: host.current().timestamp });
      },
      restore: ({ key, value }) => {
        const timestamp = segments.timeOf(key);
        number = laterNumber(number, key.readUInt32BE(key.length - 4));
        host.numbers.set('sequence', number);
        if (value !== null) segments.set(key, { value, timestamp });
      },
      fetch: (key, times) => read(codec, segments.ofKey(codec.keyBytes(key), times)),
    };
  };
  return { name, ...deletedAfter(retention), open };
}

/** Sequence numbers wrap at 31 bits. Java also restarts at 1 after each restart, which must not reset this sequence. */
function laterNumber(known: number, restored: number): number {
  return restored > known || known - restored > 0x4000_0000 ? restored : known;
}

function* read<K, V>(codec: StoreCodec<K, V>, found: Iterable<readonly [Buffer, Row<Buffer>]>): Iterable<Row<V>> {
  for (const [, row] of found) yield codec.row(row);
}

export type Side = 'left' | 'right';

/** Identifies the records with the same side, key and timestamp. */
export interface OuterJoinKey<K> {
  readonly side: Side;
  readonly key: K;
  readonly time: number;
}

/** Stores the unmatched records of a left or outer join in timestamp order. */
export interface OuterJoinStore<K, L, R> {
  add(key: OuterJoinKey<K>, value: L | R): void;
  remove(key: OuterJoinKey<K>): void;
  /** Removes and returns the records of each side up to a timestamp, earliest first. */
  takeUntil(times: Readonly<Record<Side, number>>): Iterable<OuterJoinKey<K> & { readonly values: readonly (L | R)[] }>;
}

export interface OuterJoinSerdes<K, L, R> {
  readonly key: SerdeOf<K>;
  readonly left: SerdeOf<L>;
  readonly right: SerdeOf<R>;
}

/** Records are stored as lists, keyed by timestamp, side and key. All integers in a list have four bytes. */
export function outerJoinStore<K, L, R>(
  name: string,
  { key, left, right }: OuterJoinSerdes<K, L, R>,
): StoreDefinition<string, OuterJoinStore<K, L, R>> {
  const open = (host: StoreHost): OuterJoinStore<K, L, R> & RestorableStore => {
    const rows = host.openRows();
    const codecs = {
      left: new StoreCodec<K, L | R>({ key, value: left as SerdeOf<L | R> }, host.changelogTopic),
      right: new StoreCodec<K, L | R>({ key, value: right as SerdeOf<L | R> }, host.changelogTopic),
    };
    const keyOf = ({ side, key, time }: OuterJoinKey<K>): Buffer => {
      const id = timeWithKey(time, codecs[side].keyBytes(key), 1);
      id[8] = Number(side === 'left');
      return id;
    };
    const remove = (id: Buffer): void => {
      rows.delete(id);
      host.logChange({ key: id, value: null, timestamp: host.current().timestamp });
    };
    const due = new DueRecords(rows);
    return {
      restore({ key: id, value, timestamp }) {
        if (value === null) rows.delete(id);
        else rows.set(id, { value, timestamp });
        due.include(sideOf(id), 0);
      },
      add(key, value) {
        const { timestamp } = host.current();
        const id = keyOf(key);
        const written = codecs[key.side].valueBytes(value) as Buffer;
        const list = appended(rows.get(id)?.value ?? emptyList, key.side, written);
        rows.set(id, { value: list, timestamp });
        due.include(key.side, key.time);
        host.logChange({ key: id, value: list, timestamp });
      },
      remove(key) {
        const id = keyOf(key);
        if (rows.get(id) !== undefined) remove(id);
      },
      *takeUntil(times) {
        for (const [id, { value: list }] of due.until(times)) {
          const side = sideOf(id);
          remove(id);
          const values = listOf(list).map((entry) => codecs[side].value(entry.subarray(1)) as L | R);
          yield { side, time: readInt64(id, 0), key: codecs[side].key(id.subarray(9)), values };
        }
      },
    };
  };
  return { name, topicConfigs: compacted, open };
}

function sideOf(id: Buffer): Side {
  return id[8] === 1 ? 'left' : 'right';
}

/** Finds unmatched records by time. The sides share their rows, but their windows may close at different times. */
class DueRecords {
  readonly #rows: Rows;
  /** No record of a side is earlier. These bounds let most calls skip the scan, and no scan repeats an earlier one. */
  readonly #earliest = { left: 0, right: 0 };

  constructor(rows: Rows) {
    this.#rows = rows;
  }

  include(side: Side, time: number): void {
    this.#earliest[side] = Math.min(this.#earliest[side], time);
  }

  /** The caller removes each row that it receives. If it stops early, the next call finds the other rows again. */
  *until(times: Readonly<Record<Side, number>>): Iterable<readonly [Buffer, Row<Buffer>]> {
    const found: (readonly [Buffer, Row<Buffer>])[] = [];
    const left = this.#scan('left', times.left, found);
    const right = this.#scan('right', times.right, found);
    if (found.length > 0) yield* found.sort(([a], [b]) => a.compare(b));
    this.#earliest.left = left;
    this.#earliest.right = right;
  }

  /** Adds the due rows of a side to `found`, and returns the side's new bound. */
  #scan(side: Side, until: number, found: (readonly [Buffer, Row<Buffer>])[]): number {
    if (this.#earliest[side] > until) return this.#earliest[side];
    for (const row of this.#rows.range({ from: int64(this.#earliest[side]) })) {
      if (sideOf(row[0]) !== side) continue;
      const time = readInt64(row[0], 0);
      if (time > until) return time;
      found.push(row);
    }
    return Number.POSITIVE_INFINITY;
  }
}

/** A list begins with a flag and the number of its entries. */
const emptyList = Buffer.of(1, 0, 0, 0, 0);

/** An entry has its length, its side and its value. */
function appended(list: Buffer, side: Side, value: Buffer): Buffer {
  const bytes = Buffer.allocUnsafe(list.length + 5 + value.length);
  copyInto(list, bytes, 0);
  bytes.writeInt32BE(listOf(list).length + 1, 1);
  bytes[bytes.writeInt32BE(1 + value.length, list.length)] = Number(side === 'left');
  copyInto(value, bytes, list.length + 5);
  return bytes;
}

/** Throws a `RangeError` for malformed bytes. */
export function listOf(list: Buffer): Buffer[] {
  const entries: Buffer[] = [];
  for (let position = 5; position < list.length; ) {
    const start = position + 4;
    position = start + list.readInt32BE(position);
    if (position <= start || position > list.length)
      throw new RangeError('a list of unmatched records has an invalid length');
    entries.push(list.subarray(start, position));
  }
  return entries;
}
