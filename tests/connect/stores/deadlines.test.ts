// A network can stop forwarding an open connection. The call that waits on it fails, and the next one reconnects.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it } from 'vitest';
import type { SinkConnector } from '../../../services/connect/src/api/connector.ts';
import { HdfsSink } from '../../../services/connect/src/connectors/bulk/hdfs.ts';
import { S3Sink } from '../../../services/connect/src/connectors/bulk/s3.ts';
import { HttpSink } from '../../../services/connect/src/connectors/http/http-sink.ts';
import { RedisSink } from '../../../services/connect/src/connectors/redis/redis-sink.ts';
import { SearchSink } from '../../../services/connect/src/connectors/search/search-sink.ts';
import { SqlSink } from '../../../services/connect/src/connectors/sql/sink/sink.ts';
import { ifAvailable, Unavailable } from '../../harness/installed.ts';
import { PostgresServer } from '../database/postgres-server.ts';
import { installTimeoutMs } from '../harness/programs.ts';
import { contextOf } from '../harness/sink-context.ts';
import { recordOf } from '../oracle/values-route.ts';
import { stallingProxy } from '../stalling-proxy.ts';
import { RedisServer } from './servers.ts';

type Server = AsyncDisposable & { readonly port: number };

/** Accepts every request, and has no files. */
async function webServer(): Promise<Server> {
  const server = createServer((request, response) => {
    const json = { items: [{ index: { status: 201 } }], FileStatuses: { FileStatus: [] } };
    const body = request.url?.includes('list-type') ? '<ListBucketResult/>' : JSON.stringify(json);
    request.resume().on('end', () => response.end(body));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return { port: (server.address() as AddressInfo).port, [Symbol.asyncDispose]: () => server[Symbol.asyncDispose]() };
}

const limit = '2000';
const files = { 'store.url': 'http://HOST', 'flush.size': '9', 'store.timeout.ms': limit };
const s3 = { 's3.bucket.name': 'b', 'aws.access.key.id': 'id', 'aws.secret.access.key': 'secret' };
const sql = { 'connection.url': 'jdbc:postgresql://naru:pass-of-naru@HOST/postgres', 'auto.create': 'true' };
const cases: [string, SinkConnector, () => Promise<Server>, Record<string, string>][] = [
  ['HTTP', HttpSink, webServer, { 'http.url': 'http://HOST', 'http.timeout.ms': limit }],
  ['search', SearchSink, webServer, { 'connection.url': 'http://HOST', 'read.timeout.ms': limit }],
  ['S3', S3Sink, webServer, { ...files, ...s3, 'format.class': 'JsonFormat' }],
  ['HDFS', HdfsSink, webServer, files],
  ['Redis', RedisSink, RedisServer.start, { 'redis.uri': 'redis://:p%40ss%2Fword@HOST', 'redis.timeout': '2' }],
  ['SQL', SqlSink as SinkConnector, PostgresServer.start, { ...sql, 'query.timeout.ms': limit }],
];

it.for(cases)('the sink for %s reconnects', { timeout: installTimeoutMs }, async ([, sink, start, settings], test) => {
  const started = await ifAvailable(start);
  if (started instanceof Unavailable) return test.skip(started.message);
  await using server = started;
  await using proxy = await stallingProxy(server.port);
  const entries = Object.entries(settings).map(([key, value]) => [
    key,
    value.replace('HOST', `127.0.0.1:${proxy.port}`),
  ]);
  const task = await sink.start(contextOf(sink, Object.fromEntries(entries), test.signal));
  let partition = 0;
  // A sink of files lists the store for each new partition.
  const call = async (): Promise<unknown> =>
    'store.url' in settings
      ? task.open?.([{ topic: 'items', partition: partition++ }])
      : task.put([recordOf('items', { key: 'a', value: { n: 1 } })]);
  await call();
  const stalled = proxy.stall();
  expect(stalled).toBeGreaterThan(0);
  const errors: Error[] = [];
  while (errors.length <= stalled && (await call().then(() => false, errors.push.bind(errors))));
  expect(errors.map(({ name }) => name)).toEqual(Array(stalled).fill('RetriableError'));
  await task.stop?.();
});
