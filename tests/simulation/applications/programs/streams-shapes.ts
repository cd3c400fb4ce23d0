/** Parts of a topology that pass each record through a store, and forward it with the same key and value. */
import type { KStream, StoreDefinition, StreamsBuilder, TableStore } from '@naru/streams';
import { change } from '../callbacks.ts';
import type { Program } from '../program.ts';
import { type Code, Scratch } from './streams-code.ts';

export type Stream = KStream<string, string>;

export interface Parts {
  readonly program: Program;
  readonly code: Code;
  readonly builder: StreamsBuilder;
}

export interface Shape {
  /** The store `kept` ends with a row for each record. */
  readonly isQueryable?: true;
  /** One record releases many others, and no timer is served in between. */
  readonly releases?: true;
  add(stream: Stream, parts: Parts): KStream<string, string | null>;
}

const day = 86_400_000;
const window = { start: 0, end: day };
const serdesOf = (code: Code) => ({ key: code.text(), value: code.text('stores') });
const storedOf = ({ program, code }: Parts) => ({ ...serdesOf(code), caching: program.chance(0.5) });
const last = (_: string, value: string): string => value;

/** A processor that writes each record, and damages all that it has given to the store and received from it. */
function processor(define: (parts: Parts) => StoreDefinition, keyOf = (key: string): unknown => key): Shape {
  const add: Shape['add'] = (stream, parts) => {
    const { program, code } = parts;
    const definition = { ...define(parts), isCached: program.chance(0.5) } as StoreDefinition<string, never>;
    const [timing, scratch] = [code.timing(), new Scratch()];
    return stream.processValues<string, readonly [typeof definition]>(
      ({ store, forward }) => {
        const rows: TableStore<unknown, string> = store(definition);
        return {
          process: (record) =>
            timing(() => {
              code.work('processors', record.key);
              rows.put(keyOf(record.key), record.value);
              const seen = Iterator.from(rows.all())
                .take(100)
                .map((row) => change(row, true));
              program.check([...seen].length < 100, 'changing a row does not affect the iteration');
              const result = { ...record, headers: [['key', scratch.write(record.key)] as const] };
              forward(Object.assign(result, { value: rows.get(keyOf(record.key)) as string }));
              change(result, true);
            }),
        };
      },
      { stores: [definition] },
    );
  };
  return { isQueryable: true, add };
}

/** Keeps the records in a store of bytes, from which a scheduled function forwards one at a time. */
function scheduled(stream: Stream, { program, code }: Parts): Stream {
  const bytes = program.sdk.serdes.bytes();
  const definition = { ...program.sdk.stores.keyValue('queue', { key: bytes, value: bytes }), isCached: true };
  const scratch = new Scratch();
  return stream.process<string, string, readonly [typeof definition]>(
    ({ store, forward, schedule, wallClockTime }) => {
      const rows = store(definition);
      schedule(10, 'wall-clock', () => {
        const [row] = rows.all();
        if (row === undefined) return;
        program.check(!code.isClosed, 'no scheduled function starts after close');
        const [key, value] = [`${row.key}`, `${row.value}`];
        rows.delete(row.key);
        change(row, true);
        forward({ key, value, timestamp: wallClockTime(), headers: [] });
      });
      return {
        process: ({ key, value }) => {
          code.work('processors', key);
          rows.put(scratch.write(key), scratch.write(value, 32));
        },
      };
    },
    { stores: [definition] },
  );
}

const withoutWindow = ({ key, value }: { key: { key: string }; value: string | null }) => ({ key: key.key, value });

export const shapes: Readonly<Record<string, Shape>> = {
  'key-value store': processor(({ program, code }) => program.sdk.stores.keyValue('kept', serdesOf(code))),
  'versioned store': processor(({ program, code }) =>
    program.sdk.stores.versioned('kept', serdesOf(code), { historyRetention: day }),
  ),
  'window store': processor(
    ({ program, code }) => program.sdk.stores.window('kept', serdesOf(code), { size: day, retention: day }),
    (key) => ({ key, window: { ...window } }),
  ),
  'session store': processor(
    ({ program, code }) => program.sdk.stores.session('kept', serdesOf(code), { retention: day }),
    (key) => ({ key, window: { ...window } }),
  ),
  'scheduled function': { add: scheduled },
  aggregation: {
    isQueryable: true,
    add: (stream, parts) =>
      stream
        .groupByKey()
        .reduce(last, { ...storedOf(parts), store: 'kept' })
        .toStream(),
  },
  suppression: {
    releases: true,
    add: (stream, parts) =>
      stream
        .groupByKey()
        .windowedBy(parts.program.sdk.windows.tumbling({ size: '1m', grace: '1m' }))
        .reduce(last, { ...storedOf(parts), retention: day })
        .suppress({ until: 'window-closes' })
        .toStream()
        .map(withoutWindow),
  },
  'regrouped table': {
    add: (stream, parts) =>
      stream
        .toTable(storedOf(parts))
        .groupBy(({ key, value }) => ({ key, value }), { key: parts.code.text(), value: parts.code.topicText() })
        .reduce({ add: last, subtract: (value) => value }, storedOf(parts))
        .toStream(),
  },
  'join of streams': {
    releases: true,
    add: (stream, { program, code }) => {
      const windows = program.sdk.windows.join({ difference: '1m', grace: '1m' });
      const [nothing, serdes] = [stream.filter(() => false), serdesOf(code)];
      const joined = stream.leftJoin(nothing, (value) => value, { windows, ...serdes, otherValue: serdes.value });
      // As in Java, an unmatched record has the headers of the record that has closed its window.
      return joined.process(({ forward }) => ({ process: (record) => forward({ ...record, headers: [] }) }));
    },
  },
  'join with a grace period': {
    releases: true,
    add: (stream, { builder, code }) => {
      const table = builder.table('table', { ...serdesOf(code), store: 'versions', historyRetention: day });
      return stream.leftJoin(table, (value) => value, { grace: '1m', ...serdesOf(code) });
    },
  },
  'global table': {
    isQueryable: true,
    add: (stream, { builder, code }) => {
      const table = builder.globalTable('table', { ...serdesOf(code), store: 'kept' });
      return stream.join(table, (_, value) => value, { foreignKey: ({ key }) => key });
    },
  },
};
