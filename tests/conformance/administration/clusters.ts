import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { formatProperties } from '@naru/config';
import { createClientRuntime } from '@naru/runtime/node';
import { ApacheKafka } from '../../harness/apache-kafka.ts';
import { KafkaRelease } from '../../harness/kafka-release.ts';
import { NodeProcess } from '../../harness/node-process.ts';
import { freePort } from '../../harness/ports.ts';
import { brokerSettings } from './connection.ts';
import { runSequences, type Transcripts } from './sequences.ts';

export const release = new KafkaRelease('4.4.0');
const host = '127.0.0.1';

export async function runOnKafka(ids: readonly string[]): Promise<Transcripts> {
  await using kafka = await ApacheKafka.start({
    classPath: await release.classPath(),
    javaOptions: ['-Xmx512M', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'],
    nodes: 1,
    protocols: ['SASL_PLAINTEXT'],
    properties: formatProperties(brokerSettings),
  });
  const port = Number(kafka.servers('SASL_PLAINTEXT').split(':')[1]);
  return await runSequences({ runtime: createClientRuntime(), address: { host, port } }, ids);
}

/** The node has the same roles and listeners as that of Kafka. */
export async function runOnNaru(ids: readonly string[]): Promise<Transcripts> {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'naru-'));
  const [port, plaintext, controller] = [await freePort(), await freePort(), await freePort()];
  const node = new NodeProcess(directory.path, 'broker', {
    command: [join(import.meta.dirname, '../../../bin/naru'), 'broker'],
    settings: {
      ...brokerSettings,
      'node.id': 1,
      'process.roles': 'broker,controller',
      'log.dirs': 'data',
      'controller.quorum.voters': `1@${host}:${controller}`,
      'controller.listener.names': 'CONTROLLER',
      listeners: `PLAINTEXT://${host}:${plaintext},SASL_PLAINTEXT://${host}:${port},CONTROLLER://${host}:${controller}`,
    },
  });
  try {
    await node.start();
    return await runSequences({ runtime: createClientRuntime(), address: { host, port } }, ids);
  } finally {
    await node.kill();
  }
}
