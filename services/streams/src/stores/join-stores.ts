import { int64, readInt64 } from '../serialization/int64.ts';
import type { SerdeOf } from '../serialization/serde-of.ts';
import { compacted, deletedAfter } from './changelog-configs.ts';
import type { Row } from './rows.ts';
import { Segments } from './segments.ts';
import { StoreCodec, type StoreSerdes } from './store-codec.ts';
import type { RestorableStore, StoreDefinition, StoreHost } from './store-definition.ts';
import { type Span, timeBytes, timedKey } from './timed-keys.ts';

/** Stores the records of one side of a stream-stream join, for later records of the other side. */
export interface JoinWindowStore<K, V> {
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
  return { name, topicConfigs: deletedAfter(retention), open };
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
  all(): Iterable<OuterJoinEntry<K, L | R>>;
}

/** Most scanned records remain in the store, so they are deserialized only on demand. */
export interface OuterJoinEntry<K, V> {
  readonly side: Side;
  readonly time: number;
  /** Removes the records from the store and returns them. */
  take(): { readonly key: K; readonly values: readonly V[] };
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
    const keyOf = ({ side, key, time }: OuterJoinKey<K>): Buffer =>
      Buffer.concat([int64(time), Buffer.of(side === 'left' ? 1 : 0), codecs[side].keyBytes(key)]);
    const remove = (id: Buffer): void => {
      rows.delete(id);
      host.logChange({ key: id, value: null, timestamp: host.current().timestamp });
    };
    return {
      restore({ key: id, value, timestamp }) {
        if (value === null) rows.delete(id);
        else rows.set(id, { value, timestamp });
      },
      add(key, value) {
        const { timestamp } = host.current();
        const id = keyOf(key);
        const written = codecs[key.side].valueBytes(value) as Buffer;
        const entry = Buffer.concat([Buffer.of(key.side === 'left' ? 1 : 0), written]);
        const list = listBytes([...listOf(rows.get(id)?.value), entry]);
        rows.set(id, { value: list, timestamp });
        host.logChange({ key: id, value: list, timestamp });
      },
      remove(key) {
        const id = keyOf(key);
        if (rows.get(id) !== undefined) remove(id);
      },
      *all() {
        for (const [id, { value: list }] of rows.range({})) {
          const side = id[8] === 1 ? 'left' : 'right';
          const codec = codecs[side];
          const take = () => {
            remove(id);
            const values = listOf(list).map((entry) => codec.value(entry.subarray(1)) as L | R);
            return { key: codec.key(id.subarray(9)), values };
          };
          yield { side, time: readInt64(id, 0), take };
        }
      },
    };
  };
  return { name, topicConfigs: compacted, open };
}

function int32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes;
}

function listBytes(entries: readonly Buffer[]): Buffer {
  const parts = entries.flatMap((entry) => [int32(entry.length), entry]);
  return Buffer.concat([Buffer.of(1), int32(entries.length), ...parts]);
}

/** Throws a `RangeError` for malformed bytes. */
export function listOf(list: Buffer | undefined): Buffer[] {
  if (list === undefined) return [];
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
