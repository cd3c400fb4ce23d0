import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { formatProperties } from '@naru/config';
import { createClientRuntime } from '@naru/runtime/node';
import { ApacheKafka } from '../../harness/apache-kafka.ts';
import { KafkaRelease } from '../../harness/kafka-release.ts';
import { keepLogs } from '../../harness/logs.ts';
import { NodeProcess } from '../../harness/node-process.ts';
import { freePort } from '../../harness/ports.ts';
import { launcher } from '../../harness/processes.ts';
import type { Target } from './connection.ts';
import type { Transcripts } from './session.ts';

export const release = new KafkaRelease('4.4.0');
const host = '127.0.0.1';

export type Change = 'start' | 'stop' | 'kill';

export interface Cluster extends Target {
  /** Does not wait until the other brokers have noticed the change. */
  change(broker: number, change: Change): Promise<void>;
}

/** What runs on a new cluster of each kind. */
export interface Scenario<Result = Transcripts> {
  readonly nodes: number;
  readonly settings: Readonly<Record<string, string>>;
  run(cluster: Cluster): Promise<Result>;
}

function clusterOf(ports: readonly number[], apply: (broker: number, change: Change) => unknown): Cluster {
  const brokers = new Map(ports.map((port, i) => [i + 1, { host, port }]));
  return {
    runtime: createClientRuntime(),
    brokers,
    change: async (broker, change) => {
      await apply(broker, change);
      if (change === 'start') brokers.set(broker, { host, port: ports[broker - 1]! });
      else brokers.delete(broker);
    },
  };
}

export async function runOnKafka<Result>({ nodes, settings, run }: Scenario<Result>): Promise<Result> {
  await using kafka = await ApacheKafka.start({
    classPath: await release.classPath(),
    javaOptions: ['-Xms192M', '-Xmx384M', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'],
    nodes,
    protocols: ['SASL_PLAINTEXT'],
    properties: formatProperties(settings),
  });
  const servers = kafka.servers('SASL_PLAINTEXT').split(',');
  const ports = servers.map((server) => Number(server.split(':')[1]));
  return await run(
    clusterOf(ports, (id, change) => (change === 'start' ? kafka.startNode(id) : kafka.programs[id - 1]![change]())),
  );
}

/** The nodes have the same roles and listeners as those of Kafka. */
export async function runOnNaru<Result>({ nodes: length, settings, run }: Scenario<Result>): Promise<Result> {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'naru-'));
  const freePorts = (): Promise<number[]> => Array.fromAsync({ length }, () => freePort());
  const [ports, plaintext, controllers] = [await freePorts(), await freePorts(), await freePorts()];
  const nodes = ports.map(
    (port, i) =>
      new NodeProcess(directory.path, `broker-${i + 1}`, {
        command: [launcher('naru'), 'broker'],
        settings: {
          ...settings,
          'node.id': i + 1,
          'process.roles': 'broker,controller',
          'log.dirs': 'data',
          'controller.quorum.voters': controllers.map((voter, j) => `${j + 1}@${host}:${voter}`).join(),
          'controller.listener.names': 'CONTROLLER',
          listeners: `PLAINTEXT://${host}:${plaintext[i]},SASL_PLAINTEXT://${host}:${port},CONTROLLER://${host}:${controllers[i]}`,
        },
      }),
  );
  try {
    await Promise.all(nodes.map((node) => node.start()));
    return await run(clusterOf(ports, (id, change) => nodes[id - 1]![change]()));
  } finally {
    await Promise.all(nodes.map((node) => node.kill()));
    keepLogs(directory.path);
  }
}
