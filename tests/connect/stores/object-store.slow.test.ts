import { randomUUID } from 'node:crypto';
import { type ObjectStore, objectStoreOf } from '@naru/runtime';
import { objectStoreContract, type World } from '@naru/runtime/contracts';
import { createNodeRuntime } from '@naru/runtime/node';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { ifAvailable, Unavailable } from '../../harness/installed.ts';
import { installTimeoutMs } from '../harness/programs.ts';
import { S3Server } from './servers.ts';

const runtime = createNodeRuntime();
let started: S3Server | Unavailable;
let server: S3Server;

beforeAll(async () => {
  started = await ifAvailable(S3Server.start);
  if (!(started instanceof Unavailable)) server = started;
}, installTimeoutMs);

beforeEach(({ skip }) => {
  if (started instanceof Unavailable) skip(started.message);
  use({ ...server.environment(), AWS_PROFILE: undefined, AWS_SESSION_TOKEN: undefined });
});

afterAll(async () => {
  vi.unstubAllEnvs();
  await server?.[Symbol.asyncDispose]();
});

function use(environment: Record<string, string | undefined>): void {
  for (const [name, value] of Object.entries(environment)) vi.stubEnv(name, value);
}

function open(url: string): ObjectStore {
  const store = objectStoreOf(runtime, url);
  onTestFinished(() => store.close());
  return store;
}

const world: Partial<World> = { runtime, settle: (promise) => promise, dispose: async () => {} };
objectStoreContract(
  async () => world as World,
  () => server.storeUrl(`the%20store/${randomUUID()}`),
);

test('a listing continues across pages', async () => {
  const store = open(server.storeUrl('pages'));
  const keys = Array.from({ length: 1_010 }, (_, i) => `${i % 3}/${i}`);
  for (const key of keys) await store.put(key, new Uint8Array());
  expect(await Array.fromAsync(store.list(''), ({ key }) => key)).toEqual(keys.sort());
}, 120_000);

test('a wrong bucket, read-only credentials and a wrong secret have their own errors', async () => {
  const url = server.storeUrl('errors');
  await open(url).put('a', Buffer.from('1'));
  const missing = open(`s3://missing?endpoint=${server.url}`);
  await expect(missing.prepare()).rejects.toMatchObject({ code: 'no-store' });
  use(server.environment(true));
  await expect(open(url).put('b', Buffer.alloc(3_000_000))).rejects.toThrow('permit s3:PutObject');
  await expect(open(url).delete('a')).rejects.toMatchObject({ code: 'denied' });
  expect(String(await open(url).get('a'))).toBe('1');
  use({ AWS_SECRET_ACCESS_KEY: 'wrong' });
  await expect(open(url).get('a')).rejects.toMatchObject({ code: 'denied' });
});
