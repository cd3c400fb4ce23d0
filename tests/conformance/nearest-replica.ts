import { setTimeout as delay } from 'node:timers/promises';
import { Client } from '@naru/client';
import { pythonPackages, Unavailable } from '../harness/installed.ts';
import type { KafkaRelease } from '../harness/kafka-release.ts';
import { freePort } from '../harness/ports.ts';
import { isInstalled, launcher, Program } from '../harness/processes.ts';
import { Server } from '../harness/server.ts';
import { waitUntil } from '../harness/wait.ts';
import type { CheckList } from './check-list.ts';
import type { OwnSuite } from './suite.ts';

const timeoutMs = 60_000;
const topics = ['java', 'kcat', 'librdkafka', 'sdk'] as const;

const pythonConsumer = `
import sys
from confluent_kafka import Consumer, TopicPartition
consumer = Consumer({'bootstrap.servers': sys.argv[1], 'group.id': 'python', 'client.rack': 'zone-2'})
consumer.assign([TopicPartition('librdkafka', 0, 0)])
while True:
    print(consumer.poll().value(), flush=True)`;

/** Consumers in the rack of broker 2 read partitions that broker 1 leads (KIP-392). Each has a topic with its name. */
export function nearestReplica(release: KafkaRelease): OwnSuite {
  return {
    name: 'nearest-replica',
    runAlone: async (list) => {
      if (!(await isInstalled('kcat'))) throw new Unavailable('kcat is not installed (apt-get install kcat)');
      await examine(await release.classPath(), await pythonPackages('confluent', ['confluent-kafka']), list);
      return `Java ${release.version}, kcat, librdkafka`;
    },
  };
}

async function examine(classPath: string, python: string, list: CheckList): Promise<void> {
  const [controllerPort, metricsPort] = [await freePort(), await freePort()];
  const variables = (id: number) => ({
    KAFKA_NODE_ID: `${id}`,
    KAFKA_BROKER_RACK: `zone-${id}`,
    KAFKA_CONTROLLER_QUORUM_VOTERS: `1@127.0.0.1:${controllerPort}`,
    KAFKA_REPLICA_SELECTOR_CLASS: 'org.apache.kafka.common.replica.RackAwareReplicaSelector',
  });
  const listener = 'PLAINTEXT://127.0.0.1:0';
  await using leader = new Server({ ...variables(1), KAFKA_LISTENERS: `${listener},CONTROLLER://:${controllerPort}` });
  const servers = await leader.ready();
  const fixed = `PLAINTEXT://127.0.0.1:${await freePort()}`;
  const own = { KAFKA_PROCESS_ROLES: 'broker', KAFKA_LISTENERS: fixed, KAFKA_METRICS_PORT: `${metricsPort}` };
  await using follower = new Server({ ...variables(2), ...own });
  await follower.ready();
  await using client = new Client({ bootstrapServers: servers, logger: false });
  const [admin, producer] = [client.admin(), client.producer()];
  await admin.createTopics(topics.map((name) => ({ name, assignments: [[1, 2]] })));
  const rack = 'client.rack=zone-2';
  const flags = `--bootstrap-server ${servers} --partition 0 --offset 0 --consumer-property ${rack} --topic`.split(' ');
  const tool = ['-XX:TieredStopAtLevel=1', '-cp', classPath, 'org.apache.kafka.tools.consumer.ConsoleConsumer'];
  await using java = new Program('java', [...tool, ...flags, 'java']);
  await using sdk = new Program(launcher('kafka-console-consumer.sh'), [...flags, 'sdk']);
  await using kcat = new Program('kcat', ['-C', '-u', '-q', '-b', servers, '-t', 'kcat', '-o', '0', '-X', rack]);
  await using librdkafka = new Program(python, ['-c', pythonConsumer, servers]);
  const consumers = { java, kcat, librdkafka, sdk };
  const sent: Record<keyof typeof consumers, string[]> = { java: [], kcat: [], librdkafka: [], sdk: [] };
  const transfer = async (topic: (typeof topics)[number]): Promise<boolean> => {
    const value = `record-${sent[topic].length}`;
    sent[topic].push(value);
    await producer.send({ topic, value });
    const received = (): string => `${consumers[topic].stdout.match(/record-\d+/g)}`;
    return waitUntil(() => received() === `${sent[topic]}`, timeoutMs);
  };
  const fromFollower: typeof transfer = async (topic) => {
    const before = await bytesOut(metricsPort, topic);
    return waitUntil(async () => (await transfer(topic)) && (await bytesOut(metricsPort, topic)) > before, timeoutMs);
  };
  const check = (what: string, step: typeof transfer, chosen = [...topics]) =>
    Promise.all(
      chosen.map(async (topic) => {
        const startedMs = performance.now();
        const isGood = await step(topic);
        const figure = `${Math.round(performance.now() - startedMs)} ms`;
        list.verdict(`${topic} ${what}`, isGood, consumers[topic].output.slice(-300), figure);
      }),
    );
  const reassign = (replicas: number[]) =>
    admin.alterPartitionReassignments(topics.map((topic) => ({ topic, partition: 0, replicas }))).settled();
  await check('reads from the follower in its rack', fromFollower);
  await reassign([1]);
  await delay(1_000);
  await check('continues after that replica was removed', transfer);
  await reassign([1, 2]);
  await check('returns to the new replica', fromFollower);
  await follower.program.stop();
  await check('continues after the follower was stopped', transfer);
  follower.start();
  await check('returns to the restarted follower', async (topic) => !!(await follower.ready()) && fromFollower(topic));
  await follower.program.kill();
  // The librdkafka of Debian's kcat, 2.0.2, keeps a dead follower regardless of the metadata.
  await check('continues after the follower was killed', transfer, ['java', 'librdkafka', 'sdk']);
  follower.start();
  await check('continues when the killed follower has restarted', transfer, ['kcat']);
}

async function bytesOut(port: number, topic: string): Promise<number> {
  const text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  return Number(new RegExp(`_bytesout_total\\{topic="${topic}"\\} (\\d+)`).exec(text)?.[1] ?? 0);
}
