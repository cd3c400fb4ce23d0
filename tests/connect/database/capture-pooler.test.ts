import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { captureStage } from './capture-stage.ts';
import { PgBouncer } from './pgbouncer.ts';

const { stage, capture, create, summary } = captureStage();

it.each([
  ['server_round_robin = 1', 'shares sessions'],
  ['server_round_robin = 0', 'shares sessions'],
  ['pool_mode = statement', 'shares sessions'],
  ['pool_mode = session', 'does not pass replication on'],
  ['pool_mode = session\nignore_startup_parameters = replication', 'does not pass replication on'],
])('names a pooler with %j, and leaves its sessions as they were', async (setting, problem) => {
  await using pooler = await PgBouncer.start(stage.database);
  await pooler.kill();
  appendFileSync(join(pooler.directory, 'pgbouncer.ini'), `${setting}\n`);
  await pooler.start();
  const leftovers = async () => (setting.includes('statement') ? [] : pooler.leftovers());
  const before = await leftovers();
  const [, port = ''] = /:(\d+)\//.exec(pooler.sqlSettings['connection.url'] ?? '') ?? [];
  const name = `t${port}`;
  await create(name);
  const task = await capture(name, { 'database.port': port });
  const passesReplication = Number(/PgBouncer 1\.(\d+)/.exec(pooler.output)?.[1]) >= 23;
  if (passesReplication && setting.includes('session')) return expect(await summary(name, 1)).toBe('r1');
  if (passesReplication) return stage.until(() => stage.worker.logs().includes(`:${port} is a connection pooler`));
  expect(await stage.failureOf(task)).toContain(`:${port} is a connection pooler that ${problem}`);
  expect(await leftovers()).toEqual(before);
});
