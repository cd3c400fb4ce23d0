import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SinkRecord } from '@naru/connect';
import { expect, it } from 'vitest';
import { loadFormat, type Row } from '../../../services/connect/src/connectors/bulk/formats.ts';
import { parseJson } from '../../../services/connect/src/data/json.ts';
import { pythonPackages } from '../../harness/installed.ts';
import { run } from '../../harness/processes.ts';
import { PostgresServer } from '../database/postgres-server.ts';
import { postgresValues, type TypeValues } from './values.ts';
import {
  converterNames,
  expectExact,
  fillPostgres,
  Route,
  recordOf,
  sampled,
  seed,
  serverFor,
  type Verdict,
  valueCount,
} from './values-route.ts';

let python: string;
const server = serverFor(async () => {
  python = await pythonPackages('duckdb', ['duckdb']);
  return PostgresServer.start();
});

/** DuckDB's types for those of PostgreSQL, and the text of a value `x`. */
const bce = `regexp_replace(x::text, '^(\\S+)(.*) BC$', '\\1 (BC)\\2')`;
const expectations: readonly (readonly [RegExp, columns: string[], text?: string])[] = [
  [/^(?:int[248]|oid)\b/, ['SMALLINT', 'INTEGER', 'BIGINT']],
  [/^float/, ['FLOAT', 'DOUBLE']],
  [/^numeric(?:\[|$)/, ['DECIMAL', 'VARCHAR']],
  [/^(?:numeric|decimal|money|generated_domain)/, ['DECIMAL'], 'x::numeric::text'],
  [/^date\b/, ['DATE'], bce],
  [/^time\b/, ['TIME']],
  [/^timestamp\b/, ['TIMESTAMP'], bce],
  [/^timestamptz/, ['TIMESTAMP WITH TIME ZONE'], bce],
  [/^bool/, ['BOOLEAN']],
  [/^bytea/, ['BLOB']],
  [/^/, ['VARCHAR']],
];

/** Writes the records into one file. */
async function fileOf(route: Route, name: string, records: readonly SinkRecord[]): Promise<string> {
  const format = await loadFormat({ 'format.class': 'Parquet', 'parquet.codec': 'snappy' } as never, false);
  const rows: Row[] = [];
  for (const row of await format(records)) {
    if (row instanceof Error) route.report(row);
    else rows.push(row);
  }
  expect(new Set(rows.map(({ encoder }) => encoder)).size).toBe(1);
  const file = join(server().directory, `${name}.parquet`);
  writeFileSync(
    file,
    await rows[0]!.encoder.file(
      rows.map(({ data }) => data),
      { yield() {} },
    ),
  );
  return file;
}

async function verdictsOf(tables: readonly object[]): Promise<Verdict[]> {
  const manifest = join(server().directory, 'manifest.json');
  writeFileSync(manifest, JSON.stringify(tables));
  const { status, stderr } = await run(python, [join(import.meta.dirname, 'parquet.py'), manifest], {
    timeoutMs: 600_000,
  });
  expect(status, stderr).toBe(0);
  return JSON.parse(readFileSync(manifest, 'utf8'));
}

it('DuckDB reads the captured values with their types', { timeout: 1_800_000 }, async () => {
  const route = new Route();
  // DuckDB reads a decimal of more than 38 digits as a double. An array of boxes is captured as one text.
  const all = (await postgresValues(server(), seed, valueCount)).filter(({ type }) => !/\(50,|^box\[/.test(type));
  const types: TypeValues[] = [
    ...sampled(all, 0),
    // These values fit into a DECIMAL, so text is not accepted for them.
    { type: 'decimal', category: 'N', values: ['1.50', '0', '-99999999999999999999.000000000000000001'] },
    { type: 'timestamp', category: 'D', values: ['2024-05-06 07:08:09'] },
  ];
  await fillPostgres(server(), 't', types);
  const captured = await route.capture(server(), 't', { 'types.as.text': 'interval,timetz' });
  const records = await route.convert(captured, (topic) => converterNames[(Number(topic) + seed) % 4]!);
  const byTable = Map.groupBy(records, ({ topic }) => Number(topic));
  const session = await server().connect();
  await session.query('SET intervalstyle = iso_8601');
  const tables: object[] = [];
  for (const [i, { type }] of types.entries()) {
    const [, columns, text = 'concat(x)'] = expectations.find(([pattern]) => pattern.test(type))!;
    const [items, isNull] = type.endsWith('[]') ? ['unnest(v)', 'v IS NULL'] : ['v', 'false'];
    const texts = `ARRAY(SELECT CASE WHEN num_nulls(x) = 0 THEN ${text} END FROM (SELECT ${items} AS x) items)`;
    const { rows } = await session.query(`SELECT id, CASE WHEN NOT ${isNull} THEN ${texts} END AS texts FROM t_${i}`);
    tables.push({ type, columns, rows, file: await fileOf(route, String(i), byTable.get(i)!) });
  }
  await session.end();
  expectExact(await verdictsOf(tables), route, 0.75);
});

it('DuckDB reads all digits of numbers without a schema', async () => {
  const route = new Route();
  const mixes = [
    ['9007199254740993', '0.5'],
    ['0.5', '9007199254740993'],
    ['1', '12345678901234567.89', '0.125'],
  ];
  const tables = mixes.map(async (numbers, i) => {
    const records = numbers.map((text, id) => recordOf('t', { value: parseJson(`{"id":${id},"v":${text}}`) }));
    const rows = numbers.map((text, id) => ({ id, texts: [text] }));
    return { type: numbers.join(), columns: ['DECIMAL'], rows, file: await fileOf(route, `plain${i}`, records) };
  });
  expectExact(await verdictsOf(await Promise.all(tables)), route, 1);
});
