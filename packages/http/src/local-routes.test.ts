import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import { type LogThreshold, silentLogger } from '@naru/observability';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { HttpServer } from './http-server.ts';
import { logLevelRoutes } from './log-level-routes.ts';

// Tests connect only over loopback. This function makes the connection appear to come from another machine.
function comeFromOutside(message: unknown): void {
  const { socket } = message as { readonly socket: Socket };
  Object.defineProperty(socket, 'remoteAddress', { value: '192.0.2.1' });
}
beforeAll(() => subscribe('net.server.socket', comeFromOutside));
afterAll(() => unsubscribe('net.server.socket', comeFromOutside));

test('another machine can read the log level, but not change it', async () => {
  const threshold: LogThreshold = { level: 'info' };
  const http = await HttpServer.listen({ address: { host: '127.0.0.1', port: 0 }, logger: silentLogger, ownNames: [] });
  try {
    http.add(logLevelRoutes(threshold));
    const url = `http://127.0.0.1:${http.address.port}/v1/log-level`;
    expect((await fetch(url)).status).toBe(200);
    const headers = { 'content-type': 'application/json' };
    const refused = await fetch(url, { method: 'PUT', headers, body: '{"level":"debug"}' });
    expect([refused.status, await refused.text()]).toEqual([403, expect.stringContaining('same machine')]);
    expect(threshold.level).toBe('info');
  } finally {
    await http.close();
  }
});
