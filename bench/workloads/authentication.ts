import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { addUser, createBroker, parseBrokerConfig } from '@naru/broker';
import { Client } from '@naru/client';
import { createCoordinator, parseCoordinatorConfig } from '@naru/coordinator';
import { formatAddress } from '@naru/runtime';
import { createNodeRuntime } from '@naru/runtime/node';
import type { Figure } from '../report.ts';

const user = { username: 'alice', password: 'secret' } as const;
const mechanisms = ['SCRAM-SHA-256', 'SCRAM-SHA-512'] as const;
const times = 200;

/**
 * Measures the time that authentication adds to the first request of a new client: the password hash and two more round
 * trips.
 */
export async function benchAuthentication(): Promise<Figure[]> {
  const runtime = createNodeRuntime();
  const directory = await mkdtemp(join(tmpdir(), 'naru-bench-'));
  const data = join(directory, 'coordinator');
  await runtime.disk.makeDirectory(data);
  const own = { 'node.id': 1, 'data.dir': data, 'client.port': 0, 'peer.port': 0 };
  const coordinator = await createCoordinator(runtime, parseCoordinatorConfig(own));
  const config = parseBrokerConfig({
    'broker.id': 1,
    'log.dirs': join(directory, 'broker'),
    'coordinator.connect': formatAddress(coordinator.clientAddress),
    listeners: 'PLAINTEXT://127.0.0.1:0,USERS://127.0.0.1:0',
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': mechanisms.join(','),
  });
  for (const mechanism of mechanisms) {
    await addUser(runtime, config, { name: user.username, password: user.password, mechanism });
  }
  await runtime.disk.makeDirectory(config['log.dirs']);
  const broker = await createBroker(runtime, config);
  try {
    const portOf = (listener: string): number => broker.addresses.get(listener)?.port ?? 0;
    const open = await medianMs(() => new Client({ bootstrapServers: `127.0.0.1:${portOf('PLAINTEXT')}` }));
    const figures: Figure[] = [];
    for (const mechanism of mechanisms) {
      const sasl = { mechanism, ...user };
      const withLogin = await medianMs(() => new Client({ bootstrapServers: `127.0.0.1:${portOf('USERS')}`, sasl }));
      const name = `authentication with ${mechanism}, client and broker in one process`;
      figures.push({ name, value: withLogin - open, unit: 'ms', aim: { value: 10, bound: 'at most' } });
    }
    return figures;
  } finally {
    await broker.close();
    await coordinator.close();
    await rm(directory, { recursive: true, force: true });
  }
}

/** Returns the median time until a new client receives its first response. */
async function medianMs(create: () => Client): Promise<number> {
  const taken: number[] = [];
  for (let i = 0; i < times; i++) {
    const client = create();
    const startMs = performance.now();
    await client.admin().listTopics();
    taken.push(performance.now() - startMs);
    await client.close();
  }
  return taken.toSorted((a, b) => a - b)[times / 2] ?? 0;
}
