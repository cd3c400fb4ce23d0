/** Moves values through change capture, the converters and the SQL sink. Brokers would only copy the bytes. */
import { setTimeout } from 'node:timers/promises';
import { defineConfig, type Settings } from '@naru/config';
import {
  type Connector,
  jsonText,
  type Properties,
  parseJson,
  type SchemaAndValue,
  type SinkRecord,
  type SourceRecord,
  type SourceRepairs,
} from '@naru/connect';
import { silentLogger } from '@naru/observability';
import { PostgresSource } from '../../../../services/connect/src/connectors/postgres/source.ts';
import { SqlSink } from '../../../../services/connect/src/connectors/sql/sink/sink.ts';
import { struct } from '../../../../services/connect/src/converters/testing/samples.ts';
import { attempt, refused } from './attempt.ts';
import { createConverter } from './converters.probe.ts';
import type { SourceTable, TableCase } from './table-cases.ts';

export interface TablesInput {
  readonly sources: readonly SourceTable[];
  readonly cases: readonly TableCase[];
  readonly captureSettings: Properties;
  readonly sqlSettings: Readonly<Record<string, Properties>>;
  /** Each case is written to the table `PREFIX_N` of each prefix. */
  readonly prefixes: readonly string[];
  /** The id of the row for the first value of a source. */
  readonly firstId: number;
}

/** The probe has no topics, so there is nothing to repair. */
const repairs: SourceRepairs = {
  ...{ requests: [], isExactlyOnce: false, async accept() {}, async end() {}, noteSkipped() {}, noteChanged() {} },
  routeOf: (topic) => topic,
  hasRecords: async () => false,
  begin: async () => undefined,
};

export function contextOf(connector: Connector, properties: Properties, signal: AbortSignal): never {
  const sleep = (ms: number): Promise<void> => setTimeout(ms, undefined, { signal });
  return {
    ...{ properties, signal, connector: 'probe', task: 0, taskCount: 1, gauge() {}, requestCommit() {} },
    config: defineConfig(connector.config as Settings).parse(properties),
    log: silentLogger,
    clock: { wallMs: Date.now, monotonicMs: Date.now, sleep, yield() {} },
    offsets: { get() {}, onCommitted() {} },
    warnings: { async raise() {}, async clear() {}, reportGap() {}, clearGap() {}, list: async () => [] },
    ...(connector.type === 'source' && { repairs }),
    // A refused value is observed as a missing row.
    errors: { report() {}, async flush() {} },
  } as never;
}

/** Returns the rows under the number of their table and the position of their value. */
async function capture(properties: Properties): Promise<Map<string, SchemaAndValue>> {
  const rows = new Map<string, SchemaAndValue>();
  const end = new AbortController();
  for await (const items of PostgresSource.read(contextOf(PostgresSource, properties, end.signal)))
    for (const { topic, value, valueSchema: schema } of [items].flat() as SourceRecord[])
      if (value) rows.set(`${topic!.replace(/.*_/, '')} ${Object(value).id - 1}`, { schema, value });
  end.abort();
  return rows;
}

function recordOf({ schema, value }: SchemaAndValue, id: number, format: TableCase['format']): object {
  const after = { ...Object(value), id };
  if (format === 'row') return { value: after, valueSchema: schema };
  return {
    value: { before: null, after, source: {}, op: 'c' },
    valueSchema: struct({ after: schema! }),
  };
}

async function write(input: TablesInput, captured: ReadonlyMap<string, SchemaAndValue>): Promise<void> {
  const converters = new Map<string, ReturnType<typeof createConverter>>();
  const convert = async ({ source, converter: name }: TableCase, row: number): Promise<SchemaAndValue | string> => {
    const { isJson, category, values, schema } = input.sources[source]!;
    if (schema) return { value: { v: values[row] }, schema: struct({ id: { type: 'int32' }, v: schema }) };
    if (isJson) return { value: { v: category === 'N' ? parseJson(values[row]!) : values[row] } };
    if (!converters.has(name)) converters.set(name, createConverter(name));
    const [converter] = await converters.get(name)!;
    const data = captured.get(`${source} ${row}`);
    if (data === undefined) return refused;
    return attempt(async () => converter.toConnect('t', Buffer.from((await converter.fromConnect('t', data))!)));
  };
  for (const group of Map.groupBy(input.cases.entries(), ([, one]) => one.product + one.evolves).values()) {
    const { product, evolves } = group[0]![1];
    const settings = { ...input.sqlSettings[product], 'auto.create': 'true', 'auto.evolve': String(evolves) };
    const task = await SqlSink.start(contextOf(SqlSink, settings, new AbortController().signal));
    for (const [number, one] of group) {
      const records: object[] = [];
      for (const row of one.rows) {
        const data = await convert(one, row);
        if (typeof data !== 'string') records.push(recordOf(data, input.firstId + row, one.format));
      }
      for (const topic of input.prefixes.map((prefix) => `${prefix}_${number}`)) {
        const placed = records.map((one, at) => ({
          ...one,
          topic,
          origin: { topic, partition: 0, offset: BigInt(at) },
        }));
        await attempt(() => task.put(placed as SinkRecord[]));
      }
    }
    await task.stop?.();
  }
}

const captureVariants: readonly Properties[] = [
  {},
  { 'time.precision.mode': 'connect', 'decimal.handling.mode': 'string', 'interval.handling.mode': 'string' },
  {
    'time.precision.mode': 'adaptive_time_microseconds',
    'decimal.handling.mode': 'double',
    'binary.handling.mode': 'hex',
  },
];

/** Fills the tables, and returns what change capture has read. */
export default async function observe(input: TablesInput): Promise<object> {
  const observed: Record<string, unknown> = {};
  const own = { 'topic.prefix': 'db', 'snapshot.mode': 'initial_only', 'table.include.list': 'public.source_.*' };
  for (const variant of captureVariants) {
    const rows = await capture({ ...input.captureSettings, ...own, format: 'row', ...variant });
    if (variant === captureVariants[0]) await write(input, rows);
    for (const [source, { type, values, isJson }] of input.sources.entries())
      for (const [row, text] of isJson ? [] : values.entries()) {
        const data = rows.get(`${source} ${row}`);
        observed[`${type} ${JSON.stringify(text)} with (${Object.values(variant)})`] = data
          ? [Object(data.value).v, jsonText(data.schema?.fields?.[1]?.schema)]
          : refused;
      }
  }
  return observed;
}
