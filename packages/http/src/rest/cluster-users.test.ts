import { silentLogger } from '@naru/observability';
import { expect, test } from 'vitest';
import { type Brokers, ClusterUsers } from './cluster-users.ts';

function setUp() {
  const world = { nowMs: 0, queries: 0, password: 'right', operations: ['read'], isDown: false };
  const admin: Brokers['admin'] = {
    async describePermissions({ credentials, host, topics }) {
      world.queries++;
      if (world.isDown) throw new Error('down');
      if (Object(credentials).password !== world.password) return undefined;
      return {
        principal: 'User:a',
        cluster: [],
        topics: new Map(topics.map((topic) => [topic, host === 'here' ? world.operations : []])),
      };
    },
  };
  const users = new ClusterUsers({ clock: { monotonicMs: () => world.nowMs }, admin }, silentLogger);
  const read = async (password = 'right', host = 'here', topics = ['orders']): Promise<number> => {
    try {
      const user = await users.authenticate({ credentials: { user: 'a', password }, host });
      if (user === undefined) return 401;
      return (await user.decide(() => topics.filter((topic) => !user.may('read', topic)))).length === 0 ? 200 : 403;
    } catch (error) {
      return Object(error).status;
    }
  };
  return { world, read };
}

test.each([
  [{ operations: [] }, 403],
  [{ password: 'new' }, 401],
  [{ isDown: true }, 503],
])('%j takes effect within 5 s, however often the user sends requests', async (change, status) => {
  for (const stepMs of [100, 2_500, 5_000]) {
    const { world, read } = setUp();
    expect(await read()).toBe(200);
    Object.assign(world, change);
    for (; world.nowMs < 5_000; world.nowMs += stepMs) await read();
    expect(await read()).toBe(status);
    Object.assign(world, { ...setUp().world, nowMs: 10_000 });
    expect(await read()).toBe(200);
  }
});

test('a result serves many requests, but not another password or address', async () => {
  const { world, read } = setUp();
  for (; world.nowMs < 10_000; world.nowMs += 10) expect(await read()).toBe(200);
  expect(world.queries).toBeLessThan(10);
  expect([await read('wrong'), await read('right', 'elsewhere')]).toEqual([401, 403]);
});

test('a list may need more topics than one query has', async () => {
  expect(
    await setUp().read(
      'right',
      'here',
      Array.from({ length: 5_000 }, (_, i) => `t${i}`),
    ),
  ).toBe(200);
});

test('many wrong passwords do not lock out a user who has signed in', async () => {
  const { world, read } = setUp();
  await read();
  world.nowMs = 5_000;
  const wrong = Array.from({ length: 1_000 }, (_, i) => read(`wrong ${i}`));
  expect(await read()).toBe(200);
  expect(new Set(await Promise.all(wrong))).toEqual(new Set([401, 503]));
});
