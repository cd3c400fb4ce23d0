// The commands that start nodes, or work on the files of a host.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { writeProperties } from '../../../tests/harness/node-process.ts';
import { freePort, freePortOffset } from '../../../tests/harness/ports.ts';
import { drawnName, fillTopic, listOf } from '../drawn.ts';
import { type Scene, type Stage, step, type Variables } from './scene.ts';

const needed = { isNeeded: true };
const untilReady = { ready: /^ready /m, ...needed };

async function createTopicToMove({ servers, name }: Variables): Promise<void> {
  await using client = new Client({ bootstrapServers: String(servers), logger: false });
  await fillTopic(client, String(name), listOf(1_200, String), 12);
}

const alone: Scene<Stage> = {
  sizes: [1],
  setUp: async () => ({}),
  steps: [step('completion', 'bash', { each: /complete/g }), step('storage random-uuid', 'random-uuid')],
};

const certificates: Scene<Stage> = {
  input: 'certificates',
  sizes: [1, 6, 60],
  setUp: async ({ name, size }) => ({ names: listOf(size, (i) => `${name}-${i}=host-${i}.example.com`).join(' ') }),
  steps: [step('certificates', 'issued {names}', needed), step('certificates --dry-run', '--dry-run issued {names}')],
};

const logs: Scene<Stage> = {
  input: 'lines',
  sizes: [30, 9_000, 90_000],
  async setUp({ directory, size, random }) {
    for (const node of ['broker-1', 'broker-2', 'broker-3']) {
      let timeMs = Date.UTC(2026, 0, 1);
      const lines = listOf(size / 3, () => {
        timeMs += Math.round(1_000 * random());
        const time = new Date(timeMs).toISOString();
        return `${JSON.stringify({ level: 'info', time, topic: drawnName(random), msg: 'opened a log' })}\n`;
      });
      mkdirSync(join(directory, 'logs', node), { recursive: true });
      writeFileSync(join(directory, 'logs', node, 'node.log'), lines.join(''));
    }
    return {};
  },
  steps: [step('logs', './logs --lines {size}', { each: /opened a log/g })],
};

const localCluster: Scene<Stage> = {
  sizes: [1],
  async setUp() {
    const portOffset = await freePortOffset(4, 3);
    const servers = `localhost:${9092 + portOffset}`;
    return { portOffset, servers, bs: `--bootstrap-server ${servers}`, coordinator: 2181 + portOffset };
  },
  steps: [
    step('cluster start', 'start --port-offset {portOffset}', { ready: /Naru is ready/, ...needed }),
    step('cluster status', 'status'),
    step('coordinator status', 'status --config .naru/coordinator-1/coordinator.properties'),
    step('coordinator snapshot save', 'snapshot save saved --config .naru/coordinator-1/coordinator.properties'),
    step('zookeeper-shell', 'localhost:{coordinator} ls /brokers/ids', { each: /1, 2, 3/g }),
    step('cluster restart', 'restart broker-2'),
    step('cluster restart --rolling', 'restart --rolling'),
    step('cluster add', 'add broker', { prepare: createTopicToMove, ...needed }),
    step('rebalance', '{bs} --yes', needed),
    step('drain', '4 {bs} --yes', needed),
    step('cluster remove', 'remove broker-4'),
    step('cluster stop', 'stop'),
  ],
};

/** Writes the files of one coordinator, one broker and the services, as the tutorials have them. */
async function writeNodes({ directory }: Stage): Promise<Variables> {
  const address = async (): Promise<string> => `127.0.0.1:${await freePort()}`;
  const [clientPort, servers] = [await freePort(), await address()];
  const files = {
    zookeeper: { dataDir: join(directory, 'zookeeper'), clientPort, clientPortAddress: '127.0.0.1' },
    broker: {
      'broker.id': 1,
      listeners: `PLAINTEXT://${servers}`,
      'log.dirs': join(directory, 'data'),
      'zookeeper.connect': `127.0.0.1:${clientPort}`,
      'group.initial.rebalance.delay.ms': 0,
    },
    registry: { listeners: `http://${await address()}`, 'kafkastore.bootstrap.servers': servers },
    standalone: { ...workerOf(servers, await address()), 'offset.storage.file.filename': join(directory, 'offsets') },
    distributed: {
      ...workerOf(servers, await address()),
      'group.id': 'workers',
      ...Object.fromEntries(['config', 'offset', 'status'].map((kind) => [`${kind}.storage.topic`, kind])),
    },
    server: {
      listeners: `PLAINTEXT://${await address()},CONTROLLER://${await address()}`,
      'log.dirs': join(directory, 'server-data'),
    },
  };
  for (const [file, settings] of Object.entries(files))
    writeProperties(join(directory, `${file}.properties`), settings);
  return {};
}

function workerOf(servers: string, address: string): Variables {
  const converters = { 'key.converter': 'StringConverter', 'value.converter': 'JsonConverter' };
  return { 'bootstrap.servers': servers, listeners: `http://${address}`, ...converters };
}

const nodes: Scene<Stage> = {
  sizes: [1],
  setUp: writeNodes,
  steps: [
    step('server', '--config server.properties', { ready: /^ready /m }),
    step('storage format', 'format -c broker.properties'),
    step('coordinator start', 'start zookeeper.properties', untilReady),
    step('add-user', '--config broker.properties --add-scram SCRAM-SHA-512=[name={name},password={name}]'),
    step('broker start', 'start broker.properties', untilReady),
    step('schema-registry', 'registry.properties', { ready: /^ready /m }),
    step('connect distributed', 'distributed distributed.properties', { ready: /^ready /m }),
    step('connect standalone', 'standalone standalone.properties', { ready: /^ready /m }),
    step('broker stop', 'stop broker.properties'),
    step('coordinator stop', 'stop zookeeper.properties'),
  ],
};

export const hostScenes: readonly Scene<Stage>[] = [alone, certificates, logs, localCluster, nodes];
