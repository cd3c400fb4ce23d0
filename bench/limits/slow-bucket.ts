import { once } from 'node:events';
import { createReadStream, statSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { objectStoreOf } from '@naru/runtime';
import { createNodeRuntime } from '@naru/runtime/node';

export interface SlowBucket extends Disposable {
  readonly url: string;
}

/** Serves listings and objects of a directory store with S3's protocol, each after `latencyMs`. */
export async function serveSlowly(directory: string, latencyMs: number): Promise<SlowBucket> {
  const store = objectStoreOf(createNodeRuntime(), pathToFileURL(directory).href);
  const server = createServer(async (request, response) => {
    await delay(latencyMs);
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://localhost');
    if (searchParams.has('list-type')) {
      const entries = await Array.fromAsync(
        store.list(searchParams.get('prefix') ?? ''),
        ({ key, size }) => `<Contents><Key>${key}</Key><Size>${size}</Size></Contents>`,
      );
      response.end(`<ListBucketResult><IsTruncated>false</IsTruncated>${entries.join('')}</ListBucketResult>`);
      return;
    }
    const path = join(directory, pathname.slice('/bucket/'.length));
    const [start = 0, end = statSync(path).size - 1] = request.headers.range?.match(/\d+/g)?.map(Number) ?? [];
    response.writeHead(request.headers.range === undefined ? 200 : 206, { 'content-length': end + 1 - start });
    pipeline(createReadStream(path, { start, end, highWaterMark: 2 ** 20 }), response, () => {});
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  return { url: `s3://bucket?endpoint=http://127.0.0.1:${port}`, [Symbol.dispose]: () => void server.close() };
}
