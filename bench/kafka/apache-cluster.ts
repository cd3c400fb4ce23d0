import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { KafkaRelease } from '../../tests/harness/kafka-release.ts';
import { freePort } from '../../tests/harness/ports.ts';
import { lastLine } from '../../tests/harness/processes.ts';

export interface ApacheCluster extends AsyncDisposable {
  readonly bootstrapServers: string;
}

interface Node {
  readonly id: number;
  readonly broker: string;
  readonly controller: string;
}

const clusterId = 'YmVuY2gtb24ta2Fma2EtMQ';
/** The garbage collector as in Kafka's start script. */
const javaOptions = ['-Xms1G', '-Xmx1G', '-XX:+UseG1GC', '-XX:MaxGCPauseMillis=20'];

/** Starts three nodes of Apache Kafka on free ports of the loopback interface. Clients wait until they are ready. */
export async function startApacheCluster(release: KafkaRelease): Promise<ApacheCluster> {
  const classPath = await release.classPath();
  const cwd = await mkdtemp(join(tmpdir(), 'naru-apache-kafka-'));
  const address = async (): Promise<string> => `127.0.0.1:${await freePort()}`;
  const nodes: Node[] = [];
  for (const id of [1, 2, 3]) nodes.push({ id, broker: await address(), controller: await address() });
  const processes: ChildProcess[] = [];
  const stop = async (): Promise<void> => {
    await Promise.all(processes.map((child) => child.kill('SIGKILL') && once(child, 'exit')));
    await rm(cwd, { recursive: true, force: true });
  };
  for (const node of nodes) {
    const file = `${node.id}.properties`;
    await writeFile(join(cwd, file), propertiesOf(node, nodes));
    const formatted = await release.java('kafka.tools.StorageTool', ['format', '-t', clusterId, '-c', file], { cwd });
    if (formatted.status !== 0) {
      await stop();
      throw new Error(`Kafka cannot format its directory: ${lastLine(formatted.stderr || formatted.stdout)}`);
    }
    processes.push(spawn('java', [...javaOptions, '-cp', classPath, 'kafka.Kafka', file], { cwd, stdio: 'ignore' }));
  }
  return { bootstrapServers: nodes.map(({ broker }) => broker).join(), [Symbol.asyncDispose]: stop };
}

/** Kafka's defaults: it acknowledges records that are in the page caches. */
function propertiesOf({ id, broker, controller }: Node, nodes: readonly Node[]): string {
  return `process.roles=broker,controller
node.id=${id}
log.dirs=data-${id}
controller.quorum.voters=${nodes.map((node) => `${node.id}@${node.controller}`)}
controller.listener.names=CONTROLLER
listeners=PLAINTEXT://${broker},CONTROLLER://${controller}
advertised.listeners=PLAINTEXT://${broker}
`;
}
