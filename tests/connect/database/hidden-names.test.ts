import { describe, expect, it } from 'vitest';
import { captureStage } from './capture-stage.ts';

const { stage, query, configOf, untilSlot, untilConfirmed } = captureStage();
const plain = 'CREATE TABLE users (id int PRIMARY KEY, old int, ssn text, name text)';
const parted = `${plain} PARTITION BY LIST (id); CREATE TABLE rest PARTITION OF users DEFAULT`;
const insert = (table: string, id: number): string => `INSERT INTO ${table} VALUES (${id}, 'SECRET', 'shown${id}')`;
const column = { 'column.exclude.list': 'shop.users.ssn' };
const table = { 'table.exclude.list': 'shop.users' };
let count = 0;

/** Creates a database with the schema `shop`, and returns the vocabulary for its connector. */
async function createShop(definition: string, settings: Record<string, string>) {
  const name = `shop${++count}`;
  await query(`SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE NOT active`);
  await query(`CREATE DATABASE ${name}`);
  const run = async (sql: string): Promise<void> => {
    const session = await stage.database.connect(name);
    await session.query(`SET search_path = shop, store, public; ${sql}`).finally(() => session.end());
  };
  await run(`CREATE SCHEMA shop; ${definition}; ALTER TABLE users DROP old; ${insert('users', 1)}`);
  await run('ALTER TABLE users REPLICA IDENTITY FULL; CREATE TABLE public.marks (id serial PRIMARY KEY)');
  const { 'table.include.list': _, ...base } = configOf(name, { name, 'publication.autocreate.mode': 'all_tables' });
  const router = { 'transforms.r.type': 'RegexRouter', 'transforms.r.regex': '.*', 'transforms.r.replacement': name };
  const config = { ...base, name, 'database.dbname': name, 'heartbeat.interval.ms': '100', transforms: 'r', ...router };
  const start = (further?: Record<string, string>) => stage.start({ ...config, ...settings, ...further });
  const stop = () => stage.stopTasks().then(() => untilSlot(name, 'NOT active'));
  /** Returns all that the connector has written, once it has surveyed the catalog again. */
  const output = async (): Promise<string> => {
    await run('INSERT INTO public.marks DEFAULT VALUES');
    for (const _ of [1, 2, 3]) await untilConfirmed(name);
    await using admin = stage.cluster.client.admin();
    const [end] = await admin.listOffsets([{ topic: name, partition: 0, spec: 'latest' }]);
    return (await stage.read(name, Number(end?.offset))).map(({ key, value }) => `${key} ${value}`).join('\n');
  };
  return { config, run, start, stop, output };
}

describe('after a migration', () => {
  const rename = (from: string, to: string): string => `ALTER TABLE users RENAME ${from} TO ${to}`;
  const update = (name: string): string => `UPDATE ${name} SET name = 'shown2'`;
  const partition = `CREATE TABLE two PARTITION OF users FOR VALUES IN (2); ${insert('users', 2)}`;
  const detach = 'ALTER TABLE users DETACH PARTITION two';
  it.for<[string, string, Record<string, string>, string, boolean]>([
    ['a renamed column', plain, column, `${rename('ssn', 'a')}; ${update('users')}; ${rename('a', 'b')}`, true],
    ['a dropped column', plain, column, `${rename('ssn', 'a')}; ${update('users')}; ALTER TABLE users DROP a`, true],
    ['a column of a renamed table', plain, column, `${rename('', 'people')}; ${update('people')}`, true],
    ['a column in a renamed schema', plain, column, `ALTER SCHEMA shop RENAME TO store; ${update('users')}`, true],
    ['a column of partitions', parted, column, `${rename('ssn', 'a')}; ${partition}`, true],
    ['a column of partitions while running', parted, column, `${rename('ssn', 'a')}; ${partition}`, true],
    ['a column of a short-lived partition', parted, column, `${partition}; DROP TABLE two`, true],
    ['a column of a detached partition', parted, column, `${rename('ssn', 'a')}; ${partition}; ${detach}`, true],
    ['a detached partition', parted, table, `${partition}; ${detach}`, false],
    [
      'the partitions of a detached partition',
      parted,
      table,
      `CREATE TABLE two PARTITION OF users FOR VALUES IN (2) PARTITION BY LIST (id);
        CREATE TABLE leaf PARTITION OF two DEFAULT; ${insert('users', 2)}; ${detach}`,
      false,
    ],
    [
      'a column outside of an include list',
      parted,
      { 'column.include.list': 'shop.users.(id|name),public.marks.id' },
      `${rename('name', 'label')}; ${partition}`,
      true,
    ],
    ['a renamed table', plain, table, `${rename('', 'people')}; ${update('people')}`, false],
    ['partitions', parted, table, `${partition}; ALTER TABLE users DETACH PARTITION rest; ${update('rest')}`, false],
    [
      'a new table of a renamed schema while running',
      plain,
      { 'schema.exclude.list': 'shop' },
      `ALTER SCHEMA shop RENAME TO store; CREATE TABLE two (LIKE users INCLUDING ALL); ${insert('two', 2)}`,
      false,
    ],
  ])('hides %s', async ([name, definition, settings, migration, isShown]) => {
    // A stopped connector sees no intermediate state of the catalog, and a running one sees changes before its survey.
    const isStopped = !name.endsWith('while running');
    const { run, start, stop, output } = await createShop(definition, settings);
    await start();
    await output();
    if (isStopped) await stop();
    await run(migration);
    if (isStopped) await start();
    const text = await output();
    expect(text + stage.worker.logs()).not.toContain('SECRET');
    expect(text.includes('shown2')).toBe(isShown);
  });
});

it('follows an included table through renames', async () => {
  const { run, start, output } = await createShop(plain, { 'table.include.list': 'shop.users,public.marks' });
  await start();
  await output();
  await run(`ALTER TABLE users RENAME TO people; ALTER SCHEMA shop RENAME TO store; ${insert('people', 2)}`);
  expect(await output()).toContain('shown2');
});

it('stops at an entry that matches nothing, unless it names a future table', async () => {
  const { run, start, output } = await createShop(plain, {});
  for (const [kind, entry] of [
    ['column', 'users.ssn'],
    ['column', 'shop.ssn'],
    ['column', 'shop\\.users\\.snn'],
    ['table', 'users'],
    ['table', 'shpo.users'],
    ['schema', 'shpo'],
  ] as const)
    expect(await stage.failureOf(await start({ [`${kind}.exclude.list`]: entry }))).toContain(`matches no ${kind}`);
  const task = await start({ 'column.exclude.list': 'shop.later.pin', 'table.exclude.list': 'shop.audit,.*_old' });
  expect(await output()).toContain('shown1');
  await run('CREATE TABLE later (id int PRIMARY KEY, social text)');
  expect(await stage.failureOf(task)).toContain('shop.later.pin in column.exclude.list matches no column');
});

it('stops at an exclusion that may mean a captured table, until it says that its table comes later', async () => {
  const renamed = 'CREATE TABLE vault (id int PRIMARY KEY); ALTER TABLE vault RENAME TO safe';
  const { start, stop, output } = await createShop(`${plain}; ${renamed}`, {});
  let remedy = {};
  for (const [kind, entry, meant] of [
    ['table', 'shop.user', 'shop.users'],
    ['table', '^shop\\.(usres|audit)$', 'shop.users'],
    ['table', 'public.users', 'shop.users'],
    ['table', 'shop.vault', 'shop.safe'],
    ['column', 'shop.people.(ssn|pin)', 'shop.users.ssn'],
    ['column', 'shop.usres.ssn', 'shop.users.ssn'],
  ] as const) {
    const trace = String(await stage.failureOf(await start({ [`${kind}.exclude.list`]: entry })));
    expect(trace).toContain(`may mean ${meant},`);
    remedy = { ...remedy, [`${kind}.exclude.list`]: /`(.*)`/.exec(trace)?.[1] };
  }
  await start({ 'table.exclude.list': 'shop.user,shop.users', 'column.exclude.list': 'shop.usres.ssn' });
  expect(await output()).not.toContain('SECRET');
  await stop();
  await start(remedy);
  await stage.until(async () => (await output()).includes('shown1'));
});

it.for([
  ['table', 'shop.client', 'ssn'],
  ['column', 'shop.people.pin', 'pin'],
  ['column', 'shop.clients.pin', 'code'],
] as const)('stops before the first row of a new table that misses the %s %s', async ([kind, entry, name]) => {
  const { config, run, start } = await createShop(plain, { [`${kind}.exclude.list`]: entry });
  const task = await start({ 'heartbeat.interval.ms': '600000' });
  await stage.read(config.name, 1);
  await run(`CREATE TABLE clients (id int PRIMARY KEY, ${name} text, name text); ${insert('clients', 2)}`);
  expect(await stage.failureOf(task)).toContain(`${entry} in ${kind}.exclude.list matches no`);
  expect(await stage.read(config.name, 1)).toHaveLength(1);
});

it('captures tables that only resemble an excluded partition, and asks if one may have been either', async () => {
  const { run, start, stop, output } = await createShop(parted, table);
  await start();
  await output();
  await stop();
  await run(`CREATE TABLE twin (LIKE users INCLUDING ALL); ${insert('twin', 2)};
    CREATE TABLE guests (LIKE users INCLUDING ALL) PARTITION BY LIST (id);
    CREATE TABLE three PARTITION OF guests DEFAULT; ${insert('guests', 3)}; ALTER TABLE guests DETACH PARTITION three`);
  const [, setting = '', value = ''] = /`(.*)=(.*)`/.exec(String(await stage.failureOf(await start()))) ?? [];
  await start({ [setting]: value });
  expect((await output()).match(/shown\d/g)).toEqual(expect.arrayContaining(['shown2', 'shown3']));
});

it('hides a column that takes the name of a dropped one', async () => {
  const { run, start, stop, output } = await createShop(plain, column);
  await start();
  await output();
  await stop();
  await run('ALTER TABLE users DROP name');
  await start();
  await output();
  await stop();
  await run('ALTER TABLE users RENAME ssn TO name; UPDATE users SET id = 2');
  await start();
  expect(await output()).not.toContain('SECRET');
});

it('does not take a table that 0.9.1 has captured for a future one', async () => {
  const { config, start } = await createShop(plain, { 'column.exclude.list': 'shop.people.ssn' });
  const partition = { server: 'db', table: 'shop.people' };
  await stage.worker.worker.alterOffsets(config, [{ partition, offset: { gone: true } }]);
  expect(await stage.failureOf(await start())).toContain('matches no column');
});

it('keeps an excluded key out of records', async () => {
  const { start, output } = await createShop(
    `${plain.replace(' PRIMARY KEY', '')}; ALTER TABLE users ADD PRIMARY KEY (ssn)`,
    column,
  );
  expect(await stage.failureOf(await start())).toContain('keys of records would contain it');
  await start({ 'message.key.columns': 'shop.users:id' });
  expect(await output()).toMatch(/^(?!.*SECRET).*shown1/s);
});

it('stops if the rows of an excluded partition would have the name of its table', async () => {
  const { start } = await createShop(`${parted}; CREATE TABLE two PARTITION OF users FOR VALUES IN (2)`, {
    'table.include.list': 'shop.users',
    'table.exclude.list': 'shop.rest',
  });
  expect(await stage.failureOf(await start())).toContain('shop.rest is excluded');
});

it.for([
  [
    'table',
    'CREATE TABLE t_new (id int PRIMARY KEY, ssn text, name text)',
    'DROP TABLE users; ALTER TABLE t_new RENAME TO users',
  ],
  ['column', 'ALTER TABLE users ADD c_new text', 'ALTER TABLE users DROP name; ALTER TABLE users RENAME c_new TO name'],
] as const)('asks if an excluded %s replaces a captured one', async ([kind, build, replace]) => {
  const { run, start, output } = await createShop(`${plain}; ${build}`, { [`${kind}.exclude.list`]: '.*_new' });
  const task = await start();
  await output();
  await run(replace);
  const [, setting = '', value = ''] = /`(.*)=(.*)`/.exec(String(await stage.failureOf(task))) ?? [];
  await start({ [setting]: value });
  await run(insert('users', 2));
  expect(await output()).toContain('shown2');
});
