// The server compares each table with its copy. The converters rotate over the types with the seed and the route, and
// a run with NARU_ORACLE_VALUES takes all types instead of a sample.
import type { Properties, SinkRecord } from '@naru/connect';
import { SeededRandom } from '@naru/runtime/simulated';
import { describe, it } from 'vitest';
import { products, type TestDatabase } from '../database/databases.ts';
import { PostgresServer, postgresVersions } from '../database/postgres-server.ts';
import { postgresSame, widest } from './comparison.ts';
import { mysqlValues, postgresValues, type TypeValues } from './values.ts';
import {
  converterNames,
  expectExact,
  fillPostgres,
  Route,
  sampled,
  seed,
  serverFor,
  type Verdict,
  valueCount,
} from './values-route.ts';

const timeout = 1_800_000;
const evolving = { 'auto.create': 'true', 'auto.evolve': 'true' };
const adaptive = { 'time.precision.mode': 'adaptive', 'bigint.unsigned.handling.mode': 'precise' };
const asTexts = { 'interval.handling.mode': 'string', 'decimal.handling.mode': 'string' };
/** Polling asks for the zone of times that have none, because these servers are not in UTC. */
const inUtc = { 'db.timezone': 'UTC' };

const converted = (route: Route, records: readonly SinkRecord[], turn: number): Promise<SinkRecord[]> =>
  route.convert(records, (topic) => converterNames[((Number(topic) >> 1) + turn + seed) % converterNames.length]!);

/** Returns another type of the same category for each type, which is often narrower. */
function othersOf(types: readonly TypeValues[], turn: number): string[] {
  const familyOf = ({ type, category }: TypeValues): string =>
    category === 'U'
      ? type
      : `${category} ${type.endsWith('[]')} ${/^time(?!stamp)/.test(type)} ${/binary|blob|vector/.test(type)}`;
  const random = new SeededRandom(`${seed} ${turn}`);
  return types.map((one) => {
    // These types of a fixed length define trailing spaces as insignificant.
    const family = types.filter((other) => familyOf(other) === familyOf(one) && !/^(?:bp)?char/.test(other.type));
    return (family[random.nextInt(family.length)] ?? one).type;
  });
}

const create = (database: TestDatabase, prefix: string, types: readonly string[]): Promise<unknown> =>
  database.query(types.map((type, i) => `CREATE TABLE ${prefix}_${i} (id int, v ${type})`).join(';'));

async function postgresVerdicts(
  server: PostgresServer,
  types: readonly TypeValues[],
  from: string,
  to: string,
): Promise<Verdict[]> {
  const selects = types.map(
    (one, i) => `SELECT concat('${one.type} to ', pg_typeof(b.v), ': ', a.v, ' became ', b.v) AS detail,
      CASE WHEN b.id IS NULL THEN 'missing' WHEN same(a.v, b.v, '${widest(one)}') THEN 'equal' ELSE 'different' END AS outcome
      FROM ${from}_${i} a LEFT JOIN ${to}_${i} b USING (id)`,
  );
  return server.query(`SET jit = off; ${postgresSame}; ${selects.join(' UNION ALL ')}`);
}

interface Plan {
  readonly name: string;
  readonly source: 'capture' | 'poll';
  readonly target: 'same' | 'new' | 'other';
  readonly read?: Properties;
  readonly write?: Properties;
  readonly equalMin: number;
}

const plans: readonly Plan[] = [
  { name: 'capture into the same types', source: 'capture', target: 'same', equalMin: 0.8 },
  { name: 'capture into new tables', source: 'capture', target: 'new', write: evolving, equalMin: 0.8 },
  { name: 'capture into other types', source: 'capture', target: 'other', equalMin: 0.5 },
  { name: 'capture into types that it widens', source: 'capture', target: 'other', write: evolving, equalMin: 0.7 },
  { name: 'capture of texts', source: 'capture', target: 'same', read: asTexts, equalMin: 0.85 },
  {
    name: "capture of Connect's times",
    source: 'capture',
    target: 'same',
    read: { 'time.precision.mode': 'connect' },
    equalMin: 0.8,
  },
  { name: 'polling into the same types', source: 'poll', target: 'same', equalMin: 0.95 },
  {
    name: 'polling into new tables',
    source: 'poll',
    target: 'new',
    write: evolving,
    equalMin: 0.98,
  },
  { name: 'polling into other types', source: 'poll', target: 'other', read: adaptive, equalMin: 0.5 },
];

describe.for(postgresVersions)('PostgreSQL %i', (version) => {
  const server = serverFor(() => PostgresServer.start(version));
  let all: TypeValues[] | undefined;

  it.for(plans)('$name', { timeout }, async (plan) => {
    const turn = plans.indexOf(plan) + version;
    const [route, from, to] = [new Route(), `a${turn}`, `b${turn}`];
    all ??= await postgresValues(server(), seed + version, valueCount);
    const types = sampled(all, turn);
    await fillPostgres(server(), from, types);
    const targets = plan.target === 'other' ? sampled(othersOf(all, turn), turn) : types.map(({ type }) => type);
    if (plan.target !== 'new') await create(server(), to, targets);
    const records = await route[plan.source](server(), from, plan.read);
    await route.write(server(), to, await converted(route, records, turn), plan.write);
    expectExact(await postgresVerdicts(server(), types, from, to), route, plan.equalMin);
  });
});

async function fillMysql(server: TestDatabase, types: readonly TypeValues[]): Promise<void> {
  await create(
    server,
    'm',
    types.map(({ type }) => type),
  );
  for (const [i, { type, category, values }] of types.entries()) {
    const literal = (text: string): string =>
      category === 'V'
        ? `b'${text}'`
        : `${type.startsWith('vector') ? '_binary' : ''}'${text.replace(/['\\]/g, '\\$&')}'`;
    await server.query(
      `INSERT IGNORE INTO m_${i} VALUES ${['NULL', ...values.map(literal)].map((one, id) => `(${id}, ${one})`)}`,
    );
  }
}

function mysqlVerdicts(
  server: TestDatabase,
  types: readonly TypeValues[],
  to: string,
  targets: readonly string[],
): Promise<Verdict[]> {
  const selects = types.map(({ type, category }, i) => {
    const shown = (side: string, declared = type): string =>
      category === 'V'
        ? `BIN(${side}.v)`
        : /binary|blob|vector/.test(type)
          ? `HEX(${side}.v)`
          : declared.startsWith('year')
            ? `${side}.v + 0`
            : `CAST(${side}.v AS CHAR)`;
    const [a, b] = [shown('a'), shown('b', targets[i])];
    const digits = `LENGTH(TRIM('0' FROM REGEXP_REPLACE(${a}, 'e.*|[.-]', '')))`;
    // A float stands for all numbers that round to it. It has at most nine digits.
    const asFloats =
      /float/.test(type + targets[i]) &&
      `IF(ABS(a.v + 0e0) < 3.4028235e38, CAST(a.v AS FLOAT) = CAST(LEAST(b.v, 3.40282346e38) AS FLOAT), FALSE) AND (${type.startsWith('float')} OR ${digits} <= 9)`;
    const isSame =
      category === 'D' || (category === 'N' && type === targets[i])
        ? 'a.v <=> b.v'
        : category === 'N'
          ? `a.v + 0 <=> b.v + 0 OR ${asFloats}`
          : `CAST(${a} AS BINARY) <=> CAST(${b} AS BINARY)`;
    return `SELECT CAST(CONCAT_WS(' ', '${`${type} to ${targets[i]}`.replaceAll("'", '')}:', ${a}, 'became', ${b}) AS CHAR) AS detail,
      CASE WHEN b.id IS NULL THEN 'missing' WHEN ${isSame} THEN 'equal' ELSE 'different' END AS outcome
      FROM m_${i} a LEFT JOIN ${to}_${i} b USING (id)`;
  });
  return server.query(selects.join(' UNION ALL '));
}

describe('other databases', () => {
  const postgres = serverFor(() => PostgresServer.start());
  let scalars: TypeValues[] | undefined;

  describe.for(products.slice(1))('$product', (entry) => {
    const server = serverFor(entry.start);
    const turn = products.indexOf(entry);
    let types: TypeValues[] | undefined;

    it("returns PostgreSQL's values from tables that the sink creates", { timeout }, async () => {
      const [route, from, to] = [new Route(), `a${turn}`, `b${turn}`];
      scalars ??= (await postgresValues(postgres(), seed, valueCount)).filter(({ type }) => !type.endsWith('[]'));
      const chosen = sampled(scalars, turn);
      await fillPostgres(postgres(), from, chosen);
      await create(
        postgres(),
        to,
        chosen.map(({ type }) => type),
      );
      const records = await route.capture(postgres(), from);
      await route.write(server(), 'p', await converted(route, records, turn), evolving);
      await route.write(postgres(), to, await route.poll(server(), 'p', inUtc));
      // MariaDB and SQLite have a single zero, and SQL's `=` does not tell the two apart.
      const isZero = ({ detail }: Verdict): boolean => entry.product !== 'MySQL' && detail.endsWith(': -0 became 0');
      const verdicts = await postgresVerdicts(postgres(), chosen, from, to);
      expectExact(
        verdicts.map((one) => (isZero(one) ? { ...one, outcome: 'equal' } : one)),
        route,
        0.75,
      );
    });

    if (entry.product === 'SQLite') return;
    const polls = [
      ...plans.filter(({ source }) => source === 'poll'),
      { ...plans.at(-1)!, name: 'polling into types that it widens', write: evolving },
    ];
    it.for(polls)('$name', { timeout }, async (plan) => {
      const step = polls.indexOf(plan);
      const [route, to] = [new Route(), `c${step}`];
      if (types === undefined) {
        types = sampled(await mysqlValues(server(), seed, valueCount), turn);
        await fillMysql(server(), types);
      }
      const targets = plan.target === 'other' ? othersOf(types, turn + step) : types.map(({ type }) => type);
      await create(server(), to, targets);
      let records = await converted(route, await route.poll(server(), 'm', { ...inUtc, ...plan.read }), step);
      if (plan.target === 'new') {
        await route.write(server(), 'n', records, plan.write);
        records = await route.poll(server(), 'n', { ...inUtc, ...plan.read });
      }
      await route.write(server(), to, records, plan.target === 'new' ? {} : plan.write);
      expectExact(await mysqlVerdicts(server(), types, to, targets), route, plan.target === 'other' ? 0.4 : 0.8);
    });
  });
});
