// What change capture does with its default settings where a copy could otherwise become wrong.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { captureStage } from './capture-stage.ts';
import { repairStage } from './repair-stage.ts';

const { stage, query, configOf, capture, create, events, summary, untilSlot } = captureStage();
const { notes, lastRepair, repaired } = repairStage(stage);
const often = { 'heartbeat.interval.ms': '100' };
const remedyIn = (trace: string | undefined): string => /`(.*?)`/.exec(String(trace))?.[1] as string;

describe('a repair', () => {
  it('starts by itself, and tells sinks who has asked and whether rows may be stale', async () => {
    const topic = 'db.public.stale';
    await create('stale');
    await capture('stale', often);
    await events('stale', 1);
    await query("ALTER TABLE stale ADD state text DEFAULT 'open'");
    expect(await repaired(topic)).toMatchObject([{ after: { id: 1, state: 'open' } }]);
    expect(await lastRepair(topic)).toMatchObject({ isAutomatic: true, removalId: 0 });
    await query('TRUNCATE stale; INSERT INTO stale VALUES (2)');
    await events('stale', 4);
    expect(await repaired(topic)).toMatchObject([{ after: { id: 2 } }]);
    expect(await lastRepair(topic)).toSatisfy(({ isAutomatic, removalId }) => isAutomatic && removalId === undefined);
    await stage.stopTasks();
    await notes('stale').request(['public.stale'], false);
    await capture('stale', often);
    await stage.until(async () => (await lastRepair(topic))?.isAutomatic === undefined);
  });

  it('that no sink can learn of stops the source until an operator accepts it', async () => {
    const config = {
      ...often,
      transforms: 'route',
      'transforms.route.type': 'RegexRouter',
      'transforms.route.regex': '.+',
      'transforms.route.replacement': 'deletes',
      'transforms.route.predicate': 'tombstone',
      predicates: 'tombstone',
      'predicates.tombstone.type': 'RecordIsTombstone',
    };
    await create('routed');
    const task = await capture('routed', config);
    await events('routed', 1);
    await query('TRUNCATE routed; INSERT INTO routed VALUES (2)');
    expect(await stage.failureOf(task)).toMatch(/keep their stale rows.*--dismiss unannounced:db\.public\.routed/);
    await notes('routed').dismiss('unannounced:db.public.routed');
    await capture('routed', config);
    expect(await summary('routed', 3)).toBe('r1 c2 r2');
  });

  it('follows added partitions of the topic', async () => {
    await create('spread');
    await capture('spread', often);
    await events('spread', 1);
    const moved = { id: 'moved:db.public.spread', message: 'keys have moved' };
    await notes('spread').setPartitions('db.public.spread', 2, moved);
    expect(await repaired('db.public.spread')).toHaveLength(1);
  });

  it.for([
    ['archive', undefined],
    ['shared', true],
  ] as const)('that is automatic lets no sink delete the rows of a topic: %s', async ([name, isShared]) => {
    await create(name);
    await notes('other').setPartitions('db.public.shared', 1, { id: '', message: '' });
    await capture(name, { ...often, ...(name === 'archive' && { 'skipped.operations': 'd,t' }) });
    await events(name, 1);
    await query(`TRUNCATE ${name}; INSERT INTO ${name} VALUES (2)`);
    expect(await summary(name, 3)).toBe('r1 c2 r2');
    const repair = await lastRepair(`db.public.${name}`);
    expect(repair && repair.isShared === true).toBe(isShared);
  });
});

it.for([
  ['keyless', 'CREATE TABLE keyless (id int)'],
  ['fast', 'CREATE UNLOGGED TABLE fast (id int PRIMARY KEY)'],
  ['derived', 'CREATE TABLE derived (id int PRIMARY KEY, g int GENERATED ALWAYS AS (id) STORED)'],
  ['muted', "CREATE TABLE muted (id int PRIMARY KEY); CREATE PUBLICATION muted WITH (publish = 'insert')"],
] as const)('stops before it misses changes, and names the remedy: %s', async ([name, definition]) => {
  await query(`${definition}; INSERT INTO ${name} VALUES (1)`);
  const remedy = remedyIn(await stage.failureOf(await capture(name)));
  expect(await query(`SELECT FROM pg_replication_slots WHERE slot_name = '${name}'`)).toEqual([]);
  if (remedy.startsWith('ALTER')) await query(remedy);
  await capture(name, remedy.startsWith('ALTER') ? {} : Object.fromEntries([remedy.split('=')]));
  await events(name, 1);
  await query(`DELETE FROM ${name}`);
  expect((await events(name, 2)).slice(0, 2).map(({ op }) => op)).toEqual(['r', 'd']);
});

it('keeps intervals, zones and leading zeros, and stops at the bounds of an array', async () => {
  await query(`CREATE TABLE exact (id int PRIMARY KEY, i interval, t timetz[], b varbit, a int[]);
    INSERT INTO exact VALUES (1, '1 month -0.000001 s', '{09:00+09, 24:00-05:30:15}', B'0010')`);
  const task = await capture('exact');
  const [{ after }] = await events('exact', 1);
  const isEqual = 'SELECT FROM exact WHERE (i::text, t, b) = ($1::interval::text, $2::timetz[], $3::varbit)';
  expect(await query(isEqual, [after.i, after.t, after.b])).toHaveLength(1);
  await query("UPDATE exact SET a = '[0:0]={1}'");
  expect(await stage.failureOf(task)).toContain('add _int4 to types.as.text');
});

describe('the default slot', () => {
  function config(name: string, settings?: Record<string, string>): Record<string, string> {
    const { 'slot.name': _, ...rest } = configOf(name, { name, 'publication.name': 'common', ...often });
    return { ...rest, ...settings };
  }

  it('belongs to one connector', async () => {
    for (const name of ['first', 'second', 'third']) await create(name);
    await stage.start(config('first'));
    await events('first', 1);
    await stage.stopTasks();
    await query('INSERT INTO first VALUES (2)');
    const [{ slot }] = await query("SELECT slot_name AS slot FROM pg_replication_slots WHERE slot_name ~ '^naru_db_'");
    const trace = await stage.failureOf(await stage.start(config('third', { 'slot.name': slot })));
    expect(trace).toContain('belongs to the connector first');
    await stage.start(config('second'));
    await events('second', 1);
    await stage.start(config('first'));
    await stage.until(async () => (await summary('first', 2)).endsWith('c2'));
  });

  it('remains debezium for the offset of 0.9.1', async () => {
    await create('older');
    await query('CREATE PUBLICATION older FOR TABLE older');
    const [{ lsn }] = await query(
      "SELECT lsn - '0/0' AS lsn FROM pg_create_logical_replication_slot('debezium', 'pgoutput')",
    );
    const older = config('older', { 'publication.name': 'older' });
    const offset = { lsn: Number(lsn), changes: 0 };
    await stage.worker.worker.alterOffsets(older, [{ partition: { server: 'db' }, offset }]);
    await query('INSERT INTO older VALUES (2)');
    await stage.start(older);
    expect(await summary('older', 1)).toBe('c2');
    await untilSlot('debezium', 'active');
  });
});

it.for([
  ['streaming', /START_REPLICATION/],
  ['copying', /COPY \(/],
  ['surveying', /pg_publication_tables/],
] as const)('reconnects if a proxy stops forwarding a session that is %s', async ([name, statement]) => {
  const sockets: Socket[] = [];
  let hasStalled = false;
  const proxy = createServer((client) => {
    const server = connect(stage.database.port, '127.0.0.1');
    for (const socket of [client, server]) sockets.push(socket.on('error', () => {}));
    let isStalled = false;
    client.on('data', (bytes) => {
      if (!isStalled) server.write(bytes);
      if (!hasStalled && statement.test(String(bytes))) isStalled = hasStalled = true;
    });
    server.on('data', (bytes) => isStalled || client.write(bytes));
    server.on('end', () => isStalled || client.end());
    client.on('close', () => isStalled || server.end());
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    proxy.close();
  });
  await create(name);
  const port = String((proxy.address() as AddressInfo).port);
  const task = await capture(name, { 'database.port': port, 'database.query.timeout.ms': '2000' });
  await events(name, 1);
  await query(`INSERT INTO ${name} VALUES (2)`);
  await stage.until(async () => (await summary(name, 2)).endsWith('c2'));
  expect(task.statuses.map(({ trace }) => trace).join()).toContain('has not answered for 2000 ms');
});

it('waits for a query of the catalog on which the server is still working', async () => {
  await create('patient');
  const holder = await stage.database.connect();
  onTestFinished(() => holder.end());
  // LOCK would extend to the tables of the view, which every login reads.
  await holder.query('BEGIN; ALTER VIEW pg_replication_slots OWNER TO naru');
  const task = await capture('patient', { 'database.query.timeout.ms': '2000' });
  const hasWaited = `SELECT FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query_start < now() - '3s'::interval`;
  await stage.until(async () => (await query(hasWaited)).length > 0);
  await holder.query('COMMIT');
  await events('patient', 1);
  expect(task.statuses.map(({ trace }) => trace).join()).not.toContain('has not answered');
});
