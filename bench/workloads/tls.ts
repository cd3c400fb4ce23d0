import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { Client } from '@naru/client';
import { CertificateAuthority } from '@naru/runtime/certificates';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { freePort } from '../../tests/harness/ports.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import type { Figure } from '../report.ts';
import { runWorkload } from '../worker.ts';

const records = 150_000;
const rounds = 2;
/** The fraction of the plaintext throughput that TLS must achieve. */
const shareMin = 0.7;
const idleConnections = 500;

type Settings = Readonly<Record<string, string>>;

/** One listener, and how a client connects to it. */
interface Listener {
  readonly port: number;
  readonly settings: Settings;
}

/** Compares a listener with TLS to one without it, on the same broker. */
export async function benchTls(): Promise<Figure[]> {
  const folder = mkdtempSync(join(tmpdir(), 'naru-bench-tls-'));
  try {
    const authority = new CertificateAuthority();
    const { certificate, key } = authority.issue({ subject: [['CN', 'bench']], names: ['127.0.0.1'] });
    const [ca, store] = [join(folder, 'ca.pem'), join(folder, 'store.pem')];
    writeFileSync(ca, authority.certificate);
    writeFileSync(store, certificate + key);
    const plain: Listener = { port: await freePort(), settings: {} };
    const tls = { port: await freePort(), settings: { 'security.protocol': 'SSL', 'ssl.truststore.location': ca } };
    const listeners = `PLAINTEXT://127.0.0.1:${plain.port},SSL://127.0.0.1:${tls.port}`;
    await using cluster = await startLocalCluster({
      brokers: 1,
      coordinators: 1,
      brokerSettings: {
        listeners,
        'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,SSL:SSL',
        'inter.broker.listener.name': 'PLAINTEXT',
        'ssl.keystore.location': store,
      },
    });
    const broker = cluster.supervisor.statuses.find(({ name }) => name === 'broker-1')?.pid as number;
    // Memory is measured first, because a broker releases memory after a load.
    const memory = await memoryFigures(plain, tls, broker);
    return [...(await throughputFigures(plain, tls)), ...memory];
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Alternates between the listeners, because the speed of a machine varies over time, and reports the best rounds. */
async function throughputFigures(plain: Listener, tls: Listener): Promise<Figure[]> {
  await using client = new Client({ 'bootstrap.servers': `127.0.0.1:${plain.port}` });
  const best = { produce: [0, 0], consume: [0, 0] } as const satisfies Record<string, number[]>;
  for (let round = 0; round <= rounds; round++) {
    for (const [i, listener] of [plain, tls].entries()) {
      const topic = `tls-${round}-${i}`;
      await createTopic(client, { name: topic, partitions: 3, replicationFactor: 1 });
      const done = await exchange(listener, topic);
      // The first round warms up the broker.
      if (round === 0) continue;
      for (const kind of ['produce', 'consume'] as const) {
        const values: number[] = best[kind];
        values[i] = Math.max(values[i] ?? 0, done[kind]);
      }
    }
  }
  return (['produce', 'consume'] as const).map((kind) => {
    const [without = 0, withTls = 0] = best[kind];
    return {
      name: `${kind} 1 KiB with TLS`,
      value: withTls,
      unit: 'MB/s',
      aim: { value: without * shareMin, bound: 'at least' },
      note: `${Math.round((withTls / without) * 100)} % of ${without.toFixed(0)} MB/s without TLS`,
    };
  });
}

/** Writes and reads the records of one topic. Returns MB/s. */
async function exchange({ port, settings }: Listener, topic: string): Promise<Record<'produce' | 'consume', number>> {
  const servers = `127.0.0.1:${port}`;
  const rate = ({ bytes, seconds }: { bytes: number; seconds: number }): number => bytes / seconds / 1e6;
  const producer = { ...settings, 'batch.size': 131_072, 'linger.ms': 5, acks: '1' };
  const produced = await runWorkload(servers, {
    kind: 'produce',
    topic,
    records,
    recordBytes: 1_024,
    settings: producer,
  });
  const consumer = { ...settings, 'max.poll.records': 5_000 };
  const consumed = await runWorkload(servers, { kind: 'consume', topic, records, settings: consumer });
  return { produce: rate(produced), consume: rate(consumed) };
}

async function memoryFigures(plain: Listener, tls: Listener, broker: number): Promise<Figure[]> {
  const ca = readFileSync(tls.settings['ssl.truststore.location'] as string);
  const without = await memoryOf(broker, () => connect(plain.port, '127.0.0.1'));
  const withTls = await memoryOf(broker, () => connectTls({ port: tls.port, host: '127.0.0.1', ca }));
  return [
    {
      name: 'memory of an idle connection with TLS',
      value: withTls,
      unit: 'KiB',
      note: `${without.toFixed(0)} KiB without`,
    },
  ];
}

/** Returns the broker's memory per connection in KiB, after each connection has sent the start of a request. */
async function memoryOf(broker: number, open: () => Socket): Promise<number> {
  const before = residentKib(broker);
  const sockets: Socket[] = [];
  for (let i = 0; i < idleConnections; i++) {
    const socket = open();
    await new Promise((resolve, reject) => {
      socket.once('error', reject).once(socket.constructor.name === 'TLSSocket' ? 'secureConnect' : 'connect', resolve);
    });
    socket.write(Buffer.from([0, 0, 0, 100]));
    sockets.push(socket);
  }
  await new Promise((resolve) => setTimeout(resolve, 500));
  const used = residentKib(broker) - before;
  for (const socket of sockets) socket.destroy();
  return used / idleConnections;
}

function residentKib(pid: number): number {
  return Number(execFileSync('ps', ['-o', 'rss=', '-p', String(pid)], { encoding: 'utf8' }));
}
