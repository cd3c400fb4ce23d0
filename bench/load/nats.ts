/** Three servers of NATS JetStream as a peer. A stream with three replicas stands for a partition. */
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { freePort } from '../../tests/harness/ports.ts';
import { Program, run } from '../../tests/harness/processes.ts';
import { until } from '../systems.ts';
import { awaitedValue, type Connect, openCaller, type Writer } from './awaited-load.ts';

export interface Nats extends AsyncDisposable {
  readonly pids: readonly number[];
  readonly port: number;
}

interface Reply {
  readonly seq?: number;
  readonly cluster?: { readonly leader?: string };
}

const host = '127.0.0.1';

/** Returns undefined, and says so, without a release that has the setting `sync_interval`. */
export async function natsVersion(): Promise<string | undefined> {
  const [version, minor] = /2\.(\d+)\.\d+/.exec((await run('nats-server', ['--version'])).stdout) ?? [];
  if (Number(minor) >= 10) return version;
  console.error('Skipped NATS: it needs nats-server 2.10 or later in the PATH');
  return undefined;
}

export async function startNats(settings: Readonly<Record<string, string>> = {}): Promise<Nats> {
  await using stack = new AsyncDisposableStack();
  const { path } = stack.use(mkdtempDisposableSync(join(tmpdir(), 'naru-nats-')));
  const ports = await Array.fromAsync({ length: 3 }, async () => [await freePort(), await freePort()] as const);
  const routes = ports.map(([, route]) => `nats://${host}:${route}`);
  const servers = ports.map(([port, route]) => {
    const config = {
      // The description of a stream names its leader, so the name is the port.
      server_name: `${port}`,
      listen: `${host}:${port}`,
      jetstream: { store_dir: join(path, `${port}`), ...settings },
      cluster: { name: 'bench', listen: `${host}:${route}`, routes },
    };
    writeFileSync(join(path, `${port}.conf`), JSON.stringify(config, null, 1));
    // Like the nodes of the other systems, each server has its own session.
    return stack.use(new Program('setsid', ['nats-server', '--config', join(path, `${port}.conf`)]));
  });
  for (const server of servers) await server.waitUntilReady('NATS', () => server.output.includes('Server is ready'));
  const running = stack.move();
  return {
    pids: servers.map(({ child }) => child.pid as number),
    port: ports[0]![0],
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}

/** Connects to a server, and prepares a request that can be repeated. */
async function prepare(
  port: number,
  subject: string,
  body: string,
): Promise<{ call(): Promise<Reply>; close(): void }> {
  let rest = '';
  const { socket, call } = await openCaller(host, port, (bytes, own) => {
    const lines = (rest + bytes).split('\r\n');
    rest = lines.pop() as string;
    if (lines.includes('PING')) own.write('PONG\r\n');
    return lines.find((line) => line[0] === '{');
  });
  const inbox = `inbox.${socket.localPort}.${port}`;
  socket.write(`CONNECT {"verbose":false}\r\nSUB ${inbox} 1\r\n`);
  const request = Buffer.from(`PUB ${subject} ${inbox} ${body.length}\r\n${body}\r\n`);
  return { call: async () => JSON.parse(await call(request)), close: () => socket.destroy() };
}

/** Returns the port of the stream's leader. A cluster that is still forming may not respond. */
async function createStream({ port }: Nats, name: string): Promise<number> {
  const stream = JSON.stringify({ name, subjects: [name], storage: 'file', num_replicas: 3 });
  const { call, close } = await prepare(port, `$JS.API.STREAM.CREATE.${name}`, stream);
  let leader: string | undefined;
  await until(`the stream ${name} has a leader`, async () => {
    leader = (await Promise.race([call(), delay(2_000, undefined, { ref: false })]))?.cluster?.leader;
    return Boolean(leader);
  }).finally(close);
  return Number(leader);
}

export const natsWriters: Connect<Nats> = async (nats, topic, partitions) => {
  const leaders = new Map<number, number>();
  for (const partition of new Set(partitions))
    leaders.set(partition, await createStream(nats, `${topic}-${partition}`));
  return await Array.fromAsync(partitions, async (partition): Promise<Writer> => {
    const { call, close } = await prepare(leaders.get(partition)!, `${topic}-${partition}`, `${awaitedValue}`);
    return { write: async () => (await call()).seq ?? 0, close };
  });
};
