import { expect, it } from 'vitest';
import { ifAvailable, Unavailable } from '../../harness/installed.ts';
import { RedisServer } from '../stores/servers.ts';
import { captureStage } from './capture-stage.ts';
import { repairStage } from './repair-stage.ts';

const { stage, query, capture, create } = captureStage();
const { warnings, notes } = repairStage(stage);

it('keeps a copy in Redis through repairs of values, and stops only for stale keys', async ({ skip }) => {
  const started = await ifAvailable(RedisServer.start);
  if (started instanceof Unavailable) return skip(started.message);
  await using redis = started;
  const untilField = (id: number, name: string) =>
    stage.until(async () => (await redis.client.hexists(`db.public.items:${id}`, name)) === 1);
  const source = { format: 'row', 'heartbeat.interval.ms': '100' };
  const sink = {
    ...{ name: 'copy', 'connector.class': 'RedisSink', topics: 'db.public.items', 'redis.type': 'hash' },
    'redis.uri': String(redis.settings['redis.uri']),
  };
  await create('items');
  await capture('items', source);
  const task = await stage.start(sink);
  await untilField(1, 'id');
  for (const [name, value] of [
    ['fixed', '7'],
    ['volatile', 'random()'],
  ] as const) {
    await query(`ALTER TABLE items ADD ${name} float DEFAULT ${value}`);
    await untilField(1, name);
  }
  expect(await warnings('copy')).toEqual([]);

  await query('TRUNCATE items; INSERT INTO items VALUES (2)');
  const [, id = ''] = /--dismiss (\S+)/.exec(String(await stage.failureOf(task))) ?? [];
  await notes('copy').dismiss(id);
  await capture('items', source);
  await stage.start(sink);
  await untilField(2, 'id');
  await query('ALTER TABLE items ADD later int DEFAULT 7');
  await untilField(2, 'later');
  await query('ALTER TABLE items ADD last int DEFAULT 7');
  await untilField(2, 'last');
  await stage.until(async () => (await warnings('copy')).length === 0);
});
