import { expect, it } from 'vitest';
import { launcher, run } from '../../harness/processes.ts';
import { createTopic } from '../../harness/topics.ts';
import { contractTimeoutMs } from '../harness/contract.ts';
import { captureStage } from './capture-stage.ts';
import { repairStage } from './repair-stage.ts';
import type { Json } from './stage.ts';

const { stage, query, configOf } = captureStage();
const { lastRepair } = repairStage(stage);
const converters = { 'key.converter': 'JsonConverter', 'value.converter': 'JsonConverter' };
const rows = 600;

/** Copies a parent and its child, whose copy has a cascading foreign key, through three partitions and two tasks. */
async function startCopy(name: 'standalone' | 'distributed') {
  for (const schema of [name, `${name}_copy`])
    await query(`CREATE SCHEMA ${schema}; SET search_path = ${schema};
      CREATE TABLE parent (id int PRIMARY KEY, v int, u text UNIQUE);
      CREATE TABLE child (id int PRIMARY KEY REFERENCES parent ON DELETE CASCADE, v int)`);
  await query(`INSERT INTO ${name}.parent SELECT i, 0, repeat(i || '.', 200) FROM generate_series(1, ${rows}) i;
    INSERT INTO ${name}.child VALUES (1, 0), (${rows}, 0)`);
  const source = configOf(name, {
    name,
    ...converters,
    'table.include.list': `${name}[.].*`,
    'heartbeat.interval.ms': '200',
    'incremental.snapshot.part.ms': '0',
  });
  const sink = {
    name: `${name}-copy`,
    'connector.class': 'SqlSink',
    ...stage.database.sqlSettings,
    ...converters,
    topics: `db.${name}.parent,db.${name}.child`,
    'tasks.max': 2,
    'table.name.format': `${name}_copy.\${source.table}`,
    'insert.mode': 'upsert',
    'pk.mode': 'record_key',
    'delete.enabled': 'true',
    'auto.evolve': 'true',
    'foreign.key.checks': 'false',
  };
  for (const topic of sink.topics.split(',')) await createTopic(stage.cluster.client, { name: topic, partitions: 3 });
  const settings = name === 'distributed' ? { 'exactly.once.source.support': 'enabled' } : {};
  return stage.cluster.startWorker({ mode: name, settings, connectors: [source, sink] });
}

it.for(['standalone', 'distributed'] as const)(
  'repairs a copy on a %s worker despite writes and kills',
  { timeout: contractTimeoutMs },
  async (name) => {
    await using worker = await startCopy(name);
    const topic = `db.${name}.parent`;
    const repair = (...words: string[]) => run(launcher('naru'), ['repair', ...words, '--url', worker.url]);
    const warnings = async (connector: string): Promise<Json[]> =>
      ((await worker.status(connector)) as Json).warnings ?? [];
    const differences = ['parent', 'child']
      .map((table) => [`${name}.${table}`, `${name}_copy.${table}`].map((one) => `SELECT t::text FROM ${one} t`))
      .flatMap(([a, b]) => [`(${a} EXCEPT ${b})`, `(${b} EXCEPT ${a})`])
      .join(' UNION ALL ');
    const untilEqual = () =>
      worker.until(
        'the copy is equal and no warning remains',
        async () => {
          const found = [await warnings(name), await warnings(`${name}-copy`), await query(`${differences} LIMIT 1`)];
          return found.flat().length === 0;
        },
        90_000,
      );
    const crash = async (): Promise<void> => {
      await worker.kill();
      for (const group of ['connect', `connect-${name}-copy`]) await stage.cluster.expireMembers(group);
      await worker.start();
    };
    await untilEqual();
    expect(await repair(name, 'typo')).toMatchObject({ status: 1, stderr: expect.stringContaining(`${name}.parent`) });
    expect((await worker.request('POST', `/connectors/${name}/repair`, { table: 'parent' })).status).toBe(400);

    await query(`SET search_path = ${name}_copy; INSERT INTO parent VALUES (-1); UPDATE parent SET v = -1`);
    expect(await repair(`${name}-copy`, topic)).toMatchObject({ status: 0, stderr: '' });
    for (const field of ['start', 'end'] as const) {
      await worker.until(`the repair has its ${field}`, async () => {
        await query(`SET search_path = ${name}; UPDATE child SET v = v + 1; UPDATE parent SET v = v + 1 WHERE id % 200 = 1;
          DELETE FROM parent WHERE id = (SELECT min(id) FROM parent WHERE id BETWEEN 2 AND 100)`);
        return (await lastRepair(topic))?.[field] !== undefined;
      });
      await crash();
    }
    await untilEqual();

    await query(`SET search_path = ${name}; ALTER TABLE child DROP CONSTRAINT child_pkey, ADD PRIMARY KEY (id, v);
      INSERT INTO child VALUES (1, -1)`);
    await untilEqual();
  },
);
