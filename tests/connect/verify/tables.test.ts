import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { compareTables, type TableAddress } from '../../../services/connect/src/verify/index.ts';
import { ifAvailable, Unavailable } from '../../harness/installed.ts';
import { runTool } from '../../harness/processes.ts';
import { Dice } from '../../schema-registry/oracle/dice.ts';
import { products, type TestDatabase } from '../database/databases.ts';
import { installTimeoutMs } from '../harness/programs.ts';
import { observed } from './options.ts';

/** The types in PostgreSQL, MySQL and SQLite, a value, its spelling in the copy, and the nearest other value. */
const columns = {
  big: ['bigint', 'bigint', 'integer', '9007199254740993', '9007199254740993', '9007199254740992'],
  price: ['numeric', 'decimal(65,30)', 'text', '100.50', "'100.500'", "'100.500000000000000000001'"],
  ratio: ['real', 'float', 'real', '0.1', '0.1', '0.1000001'],
  exact: ['float8', 'double', 'real', '1e-7', '0.0000001', '1.0000000000000002e-7'],
  paid: ['boolean', 'boolean', 'boolean', 'true', 'true', 'false'],
  note: ['text', 'text', 'text', "'null'", "'null'", 'NULL'],
  padded: ['text', 'text', 'text', "'a'", "'a'", "'a '"],
  doc: ['jsonb', 'json', 'text', `'{"a":1.0,"b":2}'`, `'{"b":2,"a":1}'`, `'{"b":2,"a":"1"}'`],
  data: ['bytea', 'blob', 'blob', "'ab'", "'ab'", "'aB'"],
  seen: [
    'timestamptz',
    'datetime(6)',
    'timestamp',
    "'2024-05-06 16:08:09.1+09'",
    "'2024-05-06 07:08:09.100+00:00'",
    "'2024-05-06 07:08:09.100001'",
  ],
  span: ['interval', 'bigint', 'integer', "'1 day'", "'86400000000 us'", "'86400000001 us'"],
  list: ['int[]', 'json', 'text', "'{1,NULL}'", "'{1,null}'", "'{1,0}'"],
} as const;

const resources = new AsyncDisposableStack();
const databases = new Map<string, TestDatabase | Unavailable>();
const postgres = (): TestDatabase => databases.get('PostgreSQL') as TestDatabase;
const at = ({ sqlSettings }: TestDatabase, table: string) => ({ connection: sqlSettings, table }) as TableAddress;

async function compare(
  source: TableAddress,
  target: TableAddress,
  key: string[] = [],
  onPause?: () => Promise<unknown>,
): Promise<string[]> {
  const options = observed(onPause);
  await compareTables(source, target, { ...options, key, excludedColumns: [], signal: new AbortController().signal });
  return [...options.differences.sort(), ...options.omissions.sort()];
}

const seeds = Array.from({ length: Number(process.env.NARU_VERIFY_SEEDS ?? 1) }, (_, i) => i + 1);

/** The values that a row has at each step of a comparison. A correct copy follows its source at a distance. */
function plantedRow(k: number, dice: Dice) {
  type Values = (step: number) => number | undefined;
  const [rate, lag, end] = [dice.pick([0, 0.5, 1]), dice.nextInt(4), dice.pick([1, 3, 99])];
  const source: Values = (step) => (step < end ? Math.floor(100 + rate * step) : undefined);
  const follower: Values = (step) => source(step - lag);
  const faults: { source?: Values; copy: Values }[] = [
    { copy: () => undefined },
    { copy: () => 50 },
    { copy: (step) => follower(step) && -Number(follower(step)) },
    { source: () => undefined, copy: (step) => step },
  ];
  const isWrong = k % 5 === 0;
  return { source, copy: follower, isWrong, ...(isWrong && dice.pick(faults)) };
}

afterAll(() => resources.disposeAsync());

describe.each(products)('PostgreSQL and $product', ({ product, start }) => {
  const dialect = product === 'PostgreSQL' ? 0 : product === 'SQLite' ? 2 : 1;
  const copy = (): TestDatabase => databases.get(product) as TestDatabase;
  beforeAll(async () => {
    const database = await ifAvailable(() => start());
    databases.set(product, database instanceof Unavailable ? database : resources.use(database));
  }, installTimeoutMs);
  beforeEach(async ({ skip }) => {
    skip(
      [postgres(), copy()].some((one) => one instanceof Unavailable),
      'a database cannot be installed',
    );
    await postgres().query('DROP TABLE IF EXISTS a');
    await copy().query('DROP TABLE IF EXISTS b');
  });

  async function create(definition: string, rows: string, copies = rows, copiedDefinition = definition) {
    await postgres().query(`CREATE TABLE a (${definition}); INSERT INTO a VALUES ${rows}`);
    await copy().query(`CREATE TABLE b (${copiedDefinition})`);
    await copy().query(`INSERT INTO b VALUES ${copies}`);
    return [at(postgres(), 'public.a'), at(copy(), 'b')] as const;
  }

  it('equates the spellings of a value, and tells it from its neighbour', async () => {
    const all = Object.entries(columns);
    const definition = (i: number): string =>
      `id varchar(9) PRIMARY KEY, ${all.map(([name, one]) => `"${name}" ${one[i]}`)}`;
    const rows = (pick: (isOwn: boolean) => number): string =>
      ['same', ...Object.keys(columns)]
        .map((id) => `('${id}', ${all.map(([name, one]) => one[pick(name === id)])})`)
        .join();
    const copies = rows((isOwn) => (isOwn ? 5 : 4));
    const portable = copies.replace(/ us|\+00:00/g, '').replace(/\{(1,\w+)\}/g, '[$1]');
    const [a, b] = await create(
      definition(0),
      rows(() => 3),
      dialect === 0 ? copies : portable,
      definition(dialect),
    );
    const expected = Object.keys(columns)
      .sort()
      .map((name) => expect.stringContaining(`id="${name}": ${name} is`));
    expect(await compare(a, b)).toEqual(expected);
    // As a source, SQLite's text must be identical.
    if (dialect === 2) await copy().query("UPDATE b SET price = '100.50' WHERE price = '100.500'");
    expect(await compare(b, a)).toEqual(expected);
  });

  it('finds single rows among several batches, whatever the collation', async () => {
    const rows = Array.from({ length: 1_200 }, (_, i) => `(${i}, '2024-02-29', 'o''k')`);
    const [a, b] = await create(
      'n int, d date, "a b" varchar(9), PRIMARY KEY (n, d, "a b")',
      rows.join(),
      rows.with(700, "(700, '2024-02-29', 'O''K')").join(),
    );
    expect(await compare(a, b)).toEqual([
      expect.stringMatching(/n="700".*O'K": only the copy/),
      expect.stringMatching(/n="700".*o'k": the copy lacks/),
    ]);
  });

  it('counts the rows of a key that is neither unique nor required', async () => {
    const [a, b] = await create(
      'k int, v int',
      '(1,1),(1,2),(2,1),(2,1),(3,1),(NULL,1)',
      '(1,2),(1,1),(2,1),(3,1),(3,1),(NULL,2)',
    );
    await expect(compare(a, b)).rejects.toThrow('--key');
    await expect(compare(a, at(copy(), 'absent'))).rejects.toThrow('does not exist');
    expect((await compare(a, b, ['k'])).map((text) => text.split(':')[0])).toEqual(['k="2"', 'k="3"', 'k=null']);
  });

  it('accepts a row whose copy follows at a distance, but not one whose copy stands still', async () => {
    const [a, b] = await create('k int PRIMARY KEY, v int', '(1,2),(2,2)', '(1,0),(2,0)');
    const advance = async (): Promise<void> => {
      await postgres().query('UPDATE a SET v = v + 1');
      await copy().query('UPDATE b SET v = v + 1 WHERE k = 1');
    };
    expect(await compare(a, b, [], advance)).toEqual(['k="2": v is "7", and "0" in the copy']);
  });

  it('tells text from the number that it spells', async () => {
    const texts = ['k int PRIMARY KEY, v text', "(1,'01234'),(2,'+4930123'),(3,'1.10'),(4,'1e3'),(5,'1.5')"] as const;
    const numbers = ['k int PRIMARY KEY, v float8', '(1,1234),(2,4930123),(3,1.1),(4,1000),(5,1.5)'] as const;
    const expected = [1, 2, 3, 4].map((k) => expect.stringContaining(`k="${k}": v is`));
    const [a, b] = await create(...texts, numbers[1], numbers[0]);
    expect(await compare(a, b)).toEqual(expected);
  });

  it.each(['char(5)', 'varchar(5)'])('ignores the padding of char(5) in a copy with %s', async (type) => {
    const [a, b] = await create(
      'k char(5) PRIMARY KEY, v char(5)',
      "('a','ab'),('b','ab'),('c','ab')",
      "('a','ab'),('b    ','ab   '),('c',' ab')",
      `k ${type} PRIMARY KEY, v ${type}`,
    );
    expect(await compare(a, b)).toEqual(['k="c": v is "ab", and " ab" in the copy']);
  });

  it.each(seeds)('names exactly the rows with planted faults while both tables change, with seed %i', async (seed) => {
    const dice = new Dice(`planted ${seed}`);
    const rows = Array.from({ length: 120 }, (_, k) => plantedRow(k, dice));
    const valuesAt = (side: 'source' | 'copy', step: number): string =>
      rows.flatMap((row, k) => (row[side](step) === undefined ? [] : `(${k}, ${row[side](step)})`)).join();
    const [a, b] = await create('k int PRIMARY KEY, v int', valuesAt('source', 0), valuesAt('copy', 0));
    let step = 0;
    const found = await compare(a, b, [], async () => {
      await postgres().query(`DELETE FROM a; INSERT INTO a VALUES ${valuesAt('source', ++step)}`);
      await copy().query('DELETE FROM b');
      await copy().query(`INSERT INTO b VALUES ${valuesAt('copy', step)}`);
    });
    const named = found.map((text) => Number(/k="(\d+)"/.exec(text)?.[1])).sort((x, y) => x - y);
    expect(named).toEqual(rows.flatMap(({ isWrong }, k) => (isWrong ? [k] : [])));
    expect(found).toContainEqual(expect.stringMatching(/^not compared/));
  });

  if (product === 'PostgreSQL')
    it('refuses a table whose policy may hide rows', async () => {
      const [a, b] = await create('k int PRIMARY KEY', '(1),(2),(3)', '(1)');
      await postgres().query(`CREATE ROLE tenant LOGIN PASSWORD 'tenant'; GRANT SELECT ON a TO tenant;
        ALTER TABLE a ENABLE ROW LEVEL SECURITY; CREATE POLICY one ON a USING (k = 1)`);
      const connection = { ...a.connection, 'connection.user': 'tenant', 'connection.password': 'tenant' };
      await expect(compare({ ...a, connection }, b)).rejects.toThrow('BYPASSRLS');
      await expect(compare(b, { ...a, connection })).rejects.toThrow('BYPASSRLS');
      await postgres().query('ALTER ROLE tenant BYPASSRLS');
      expect(await compare({ ...a, connection }, b)).toHaveLength(2);
    });

  // MariaDB grants everything in the database `test` to all users.
  if (product === 'MySQL')
    it('is incomplete if the user cannot see a column of the source', async () => {
      const [a, b] = await create('k int PRIMARY KEY, v int', '(1,1)', '(1,2)');
      await copy().query(`CREATE USER narrow@localhost IDENTIFIED BY 'pass-of-naru';
        GRANT SELECT (k) ON b TO narrow@localhost`);
      const url = b.connection['connection.url'].replace('user=naru', 'user=narrow');
      const narrow = { ...b, connection: { ...b.connection, 'connection.url': url } };
      expect(await compare(narrow, a)).toEqual([expect.stringContaining('not compared: the columns')]);
    });

  if (product !== 'MariaDB') return;

  it('sets the exit status of the command', async () => {
    await create('k int PRIMARY KEY', '(1),(2)');
    await postgres().query('ALTER TABLE a ADD v int');
    const urlOf = ({ sqlSettings: one }: TestDatabase): string =>
      one['connection.url'] +
      (one['connection.user'] ? `?user=${one['connection.user']}&password=${one['connection.password']}` : '');
    const argv = [
      'verify',
      '--source',
      urlOf(postgres()),
      '--target',
      urlOf(copy()),
      '--table',
      'a',
      '--target-table',
      'b',
    ];
    expect(await runTool('naru', argv)).toMatchObject({ status: 1, stdout: expect.stringContaining('no column v') });
    expect(await runTool('naru', [...argv, '--exclude-columns', 'v'])).toEqual({
      status: 0,
      stdout: 'note: --exclude-columns leaves out the column v\nNo differences (rows: 2, columns: 1)\n',
      stderr: expect.stringContaining('read 2 rows'),
    });
  });
});
