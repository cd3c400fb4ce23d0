import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { freePort } from '../../harness/ports.ts';
import { waitUntil } from '../../harness/wait.ts';
import { checkSink, checkSource, contractTimeoutMs, type Item } from '../harness/contract.ts';
import { isListening, ServerProcess } from '../harness/server-process.ts';
import { ConnectCluster } from '../harness/worker-process.ts';

async function startItemServer(server: ServerProcess): Promise<string> {
  const port = await freePort();
  const command = [process.execPath, join(import.meta.dirname, 'item-server.ts'), String(port)];
  await server.start({ command, isReady: () => isListening(port) });
  return `http://127.0.0.1:${port}`;
}

/** Posts the body, or gets the URL if there is none. */
async function call<Result>(url: string, body?: unknown): Promise<Result> {
  const request = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) };
  const response = await fetch(url, { ...request, headers: { connection: 'close' } });
  expect(response.status).toBe(200);
  return (await response.json()) as Result;
}

describe('the contract', { timeout: contractTimeoutMs }, () => {
  const keyed = { name: 'items', topic: 'items', partitions: 3, duplicates: 'allowed' } as const;

  it('holds for HttpSink', async () => {
    await using cluster = await ConnectCluster.start();
    await using server = new ServerProcess('items');
    const url = await startItemServer(server);
    const config = { 'connector.class': 'HttpSink', 'http.url': url, 'http.body.format': 'array' };
    await checkSink(cluster, { ...keyed, config, server, read: () => call(`${url}/items`), count: () => call(url) });
  });

  it('holds for HttpSource', async () => {
    await using cluster = await ConnectCluster.start();
    await using server = new ServerProcess('items');
    const url = await startItemServer(server);
    const config = {
      'connector.class': 'HttpSource',
      topic: 'items',
      'http.url': `${url}/items?after=\${offset}&limit=500`,
      'http.offset.pointer': '/id',
      'http.initial.offset': -1,
      'http.key.pointer': '/key',
      'poll.interval.ms': 20,
    };
    await checkSource(cluster, { ...keyed, config, server, write: (items) => call(url, items) });
  });

  it('holds for WebhookSource', async () => {
    await using cluster = await ConnectCluster.start();
    const url = `http://127.0.0.1:${await freePort()}`;
    const config = { 'connector.class': 'WebhookSource', topic: 'items', listeners: url, 'http.key.pointer': '/key' };
    const write = async (items: readonly Item[]): Promise<void> => {
      for (let start = 0; start < items.length; start += 250) {
        const isAccepted = () => call(url, items.slice(start, start + 250)).then(Boolean, () => false);
        expect(await waitUntil(isAccepted, 180_000)).toBe(true);
      }
    };
    await checkSource(cluster, { ...keyed, config, write, isPushed: true });
  });
});
