import { setTimeout as delay } from 'node:timers/promises';
import { Client } from '@naru/client';
import { Unavailable } from '../harness/installed.ts';
import type { KafkaRelease } from '../harness/kafka-release.ts';
import { freePort } from '../harness/ports.ts';
import { isInstalled, launcher, Program } from '../harness/processes.ts';
import { Server } from '../harness/server.ts';
import { waitUntil } from '../harness/wait.ts';
import type { CheckList } from './check-list.ts';
import type { OwnSuite } from './suite.ts';

const timeoutMs = 60_000;

/** Consumers in the rack of broker 2 read partitions that broker 1 leads (KIP-392). Each has a topic with its name. */
export function nearestReplica(release: KafkaRelease): OwnSuite {
  return {
    name: 'nearest-replica',
    runAlone: async (list) => {
      if (!(await isInstalled('kcat'))) throw new Unavailable('kcat is not installed (apt-get install kcat)');
      await examine(await release.classPath(), list);
      return `Java ${release.version}, kcat`;
    },
  };
}

async function examine(classPath: string, list: CheckList): Promise<void> {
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
  const own = { KAFKA_PROCESS_ROLES: 'broker', KAFKA_LISTENERS: listener, KAFKA_METRICS_PORT: `${metricsPort}` };
  await using follower = new Server({ ...variables(2), ...own });
  await follower.ready();
  await using client = new Client({ bootstrapServers: servers, logger: false });
  const topics = ['java', 'kcat', 'sdk'] as const;
  const [admin, producer] = [client.admin(), client.producer()];
  await admin.createTopics(topics.map((name) => ({ name, assignments: [[1, 2]] })));
  const rack = 'client.rack=zone-2';
  const flags = `--bootstrap-server ${servers} --partition 0 --offset 0 --consumer-property ${rack} --topic`.split(' ');
  const tool = ['-XX:TieredStopAtLevel=1', '-cp', classPath, 'org.apache.kafka.tools.consumer.ConsoleConsumer'];
  await using java = new Program('java', [...tool, ...flags, 'java']);
  await using sdk = new Program(launcher('kafka-console-consumer.sh'), [...flags, 'sdk']);
  await using kcat = new Program('kcat', ['-C', '-u', '-q', '-b', servers, '-t', 'kcat', '-o', '0', '-X', rack]);
  const sent = { java: [] as string[], kcat: [] as string[], sdk: [] as string[] };
  const transfer = async (topic: (typeof topics)[number]): Promise<boolean> => {
    const value = `record-${sent[topic].length}`;
    sent[topic].push(value);
    await producer.send({ topic, value });
    const received = (): string => `${{ java, kcat, sdk }[topic].stdout.match(/record-\d+/g)}`;
    return waitUntil(() => received() === `${sent[topic]}`, timeoutMs);
  };
  const fromFollower: typeof transfer = async (topic) => {
    const before = await bytesOut(metricsPort, topic);
    return waitUntil(async () => (await transfer(topic)) && (await bytesOut(metricsPort, topic)) > before, timeoutMs);
  };
  const check = (what: string, step: typeof transfer) =>
    Promise.all(
      topics.map(async (topic) => {
        const startedMs = performance.now();
        const isGood = await step(topic);
        const figure = `${Math.round(performance.now() - startedMs)} ms`;
        list.verdict(`${topic} ${what}`, isGood, { java, kcat, sdk }[topic].output.slice(-300), figure);
      }),
    );
  const reassign = (replicas: number[]) =>
    admin.alterPartitionReassignments(topics.map((topic) => ({ topic, partition: 0, replicas })));
  await check('reads from the follower in its rack', fromFollower);
  await reassign([1]);
  await delay(1_000);
  await check('continues after that replica was removed', transfer);
  await reassign([1, 2]);
  await check('returns to the new replica', fromFollower);
  await follower.program.kill();
  await check('continues after the follower was killed', transfer);
}

async function bytesOut(port: number, topic: string): Promise<number> {
  const text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  return Number(new RegExp(`_bytesout_total\\{topic="${topic}"\\} (\\d+)`).exec(text)?.[1] ?? 0);
}
