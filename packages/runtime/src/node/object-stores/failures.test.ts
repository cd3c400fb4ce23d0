import { once } from 'node:events';
import { mkdirSync, mkdtempDisposableSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { GuardedStore } from '../../object-store/guarded-store.ts';
import { parseStoreUrl } from '../../object-store/location.ts';
import { checkObject, type ObjectStore } from '../../object-store/object-store.ts';
import { nodeTimers } from '../timers.ts';
import { openObjectStore } from './open.ts';
import { S3Backend } from './s3.ts';

test.each([
  'backups',
  'file://host/backups',
  'gs://bucket',
  's3://',
  's3://key:secret@bucket',
  's3://host:9000/bucket',
  's3://bucket?endpont=http://host',
  's3://bucket?endpoint=host:9000',
  's3://bucket?timeout.ms=soon',
  'file:///100%',
])('%s is rejected', (url) => {
  expect(() => parseStoreUrl(url)).toThrow(/^invalid URL of the store: (?!.*secret)/);
});

test('a directory that has lost its mount is not an empty store, and stays empty', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'naru-store-'));
  const store = openObjectStore(`file://${directory.path}`);
  await store.prepare();
  await store.put('a', Buffer.from('1'));
  rmSync(directory.path, { recursive: true });
  mkdirSync(directory.path);
  const calls = [
    store.get('a'),
    store.put('b/c', Buffer.from('2')),
    store.delete('a'),
    Array.fromAsync(store.list('')),
  ];
  expect(await Promise.allSettled(calls)).toMatchObject(calls.map(() => ({ reason: { code: 'no-store' } })));
  expect(readdirSync(directory.path)).toEqual([]);
});

test('the listing of a directory continues across pages', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'naru-store-'));
  const store = openObjectStore(`file://${directory.path}`);
  await store.prepare();
  const keys = ['a', 'a-1', 'b', 'c'].flatMap((name) => {
    mkdirSync(join(directory.path, name));
    return Array.from({ length: name === 'c' ? 1 : 340 }, (_, i) => `${name}/${i}`);
  });
  for (const key of keys) writeFileSync(join(directory.path, key), '');
  expect(await Array.fromAsync(store.list(''), ({ key }) => key)).toEqual(keys.sort());
});

async function storeBehind(listener: RequestListener, timers = nodeTimers): Promise<ObjectStore> {
  vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true').stubEnv('AWS_PROFILE', undefined);
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'test').stubEnv('AWS_SECRET_ACCESS_KEY', 'test');
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const location = parseStoreUrl(`s3://bucket?endpoint=http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const store = new GuardedStore(location, new S3Backend(location), timers);
  onTestFinished(() => {
    store.close();
    server.close();
    vi.unstubAllEnvs();
  });
  return store;
}

test('a streamed body is sent again after a refusal and after a broken connection', async () => {
  const lengths: number[] = [];
  let requests = 0;
  const store = await storeBehind(async (request, response) => {
    if (++requests === 1) return void response.writeHead(503).end('<Error><Code>SlowDown</Code></Error>');
    if (requests === 2) return void request.once('data', () => request.destroy());
    lengths.push(Buffer.concat(await request.toArray()).length);
    response.end();
  });
  const read = async function* (): AsyncGenerator<Uint8Array> {
    for (let i = 0; i < 5; i++) yield Buffer.alloc(1_000_000);
  };
  await store.put('a', { length: 5_000_000, read });
  expect(lengths).toEqual([5_000_000]);
});

test('the deadline ends a body that stalls, and closes its connection', async () => {
  let expire = (): void => {};
  let closed: Promise<unknown> | undefined;
  const after = (_: number, callback: () => void) => {
    expire = callback;
    return { cancel: () => {} };
  };
  const stall: RequestListener = (_, response) => {
    closed = once(response, 'close');
    response.writeHead(200, { 'content-length': 2 }).write('1', () => setTimeout(expire, 50));
  };
  const store = await storeBehind(stall, { ...nodeTimers, after });
  await expect(store.get('a')).rejects.toThrow('no complete response');
  await closed;
});

test('a body that breaks off is not a shorter object', async () => {
  const store = await storeBehind((_, response) => {
    response.writeHead(200, { 'content-length': 2 }).write('1', () => response.destroy());
  });
  await expect(store.get('a')).rejects.toMatchObject({ code: 'unavailable' });
});

test('a web server is neither an empty store nor evidence of a missing object', async () => {
  const store = await storeBehind(({ url }, response) => {
    response.writeHead(url?.includes('list-type') ? 200 : 404).end('<html><body>Welcome</body></html>');
  });
  await expect(Array.fromAsync(store.list(''))).rejects.toMatchObject({ code: 'misconfigured' });
  await expect(store.get('a')).rejects.toMatchObject({ code: 'unavailable' });
});

const errorOf = (code: string): string => `<Error><Code>${code}</Code><Message>refused</Message></Error>`;

test('no request fails when the file of credentials has a new key and the old one is revoked', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'naru-keys-'));
  const file = join(directory.path, 'credentials');
  let valid = '';
  const store = await storeBehind(({ headers }, response) => {
    if (headers.authorization?.includes(`Credential=${valid}/`)) response.end(valid);
    else response.writeHead(403).end(errorOf('InvalidAccessKeyId'));
  });
  vi.stubEnv('AWS_ACCESS_KEY_ID', undefined).stubEnv('AWS_SECRET_ACCESS_KEY', undefined);
  vi.stubEnv('AWS_SHARED_CREDENTIALS_FILE', file).stubEnv('AWS_CONFIG_FILE', join(directory.path, 'config'));
  const install = (): void => writeFileSync(file, `[default]\naws_access_key_id=${valid}\naws_secret_access_key=s\n`);
  for (valid of ['first', 'second']) {
    install();
    expect((await Promise.all([store.get('a'), store.get('b')])).map(String)).toEqual([valid, valid]);
  }
  // The revocation comes first this time.
  valid = 'third';
  await expect(store.get('a')).rejects.toMatchObject({ code: 'denied' });
  install();
  await expect.poll(() => store.get('a').then(String), { interval: 250 }).toBe('third');
});

test('reads and listings report an archived object', async () => {
  const entries = ['DEEP_ARCHIVE', 'GLACIER', 'GLACIER_IR', 'STANDARD'].map(
    (name) => `<Contents><Key>${name}</Key><Size>1</Size><StorageClass>${name}</StorageClass></Contents>`,
  );
  const store = await storeBehind(({ url }, response) => {
    if (!url?.includes('list-type')) response.writeHead(403).end(errorOf('InvalidObjectState'));
    else response.end(`<ListBucketResult><IsTruncated>false</IsTruncated>${entries.join('')}</ListBucketResult>`);
  });
  expect(await Array.fromAsync(store.list(''), ({ isArchived }) => isArchived)).toEqual([true, true, false, false]);
  await expect(store.get('GLACIER')).rejects.toThrow('is archived; retrieve it');
  expect(await checkObject(store, 'GLACIER', 1)).toBe('archived');
});

test('a deletion ignores a missing object, but not a missing bucket', async () => {
  const codes = ['NoSuchKey', 'NoSuchBucket'];
  const store = await storeBehind((_, response) => response.writeHead(404).end(errorOf(codes.shift() ?? '')));
  await store.delete('a');
  await expect(store.delete('a')).rejects.toMatchObject({ code: 'no-store' });
});

test.each([-30, 30])('a clock that is off by %i days removes exactly the abandoned uploads', async (days) => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'naru-store-'));
  const uploads = join(directory.path, '.uploads');
  mkdirSync(uploads);
  for (const name of ['abandoned', 'running']) writeFileSync(join(uploads, name), '');
  utimesSync(join(uploads, 'abandoned'), 0, new Date(Date.now() - 2 * 86_400_000));
  const wrongMs = Date.now() + days * 86_400_000;
  using _ = vi.spyOn(Date, 'now').mockReturnValue(wrongMs);
  const store = openObjectStore(`file://${directory.path}`);
  await store.prepare();
  await store.put('a', Buffer.from('1'));
  expect(readdirSync(uploads)).toEqual(['running']);
});
