// Times every command of `naru` as a process, and Kafka's tool of the same name on Kafka.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { shortRunOptions } from '../../tests/harness/kafka-release.ts';
import { launcher } from '../../tests/harness/processes.ts';
import { release } from '../kafka/apache-cluster.ts';
import { ifKafkaIsAvailable, type System, startKafka, startNaru, untilQuiet } from '../systems.ts';
import { clusterScenes } from './commands/cluster-scenes.ts';
import { execute } from './commands/execution.ts';
import { hostScenes } from './commands/host-scenes.ts';
import { commandOf, type Scene, type Stage, type Step } from './commands/scene.ts';
import { drawnName } from './drawn.ts';
import type { Cost, SurveyOptions, SurveyPart, Timing } from './timing.ts';

/** The commands without a scene, and the reasons. */
export const untimedCommands: Readonly<Record<string, string>> = {
  kubernetes: 'it needs a Kubernetes cluster, whose restarts of pods take nearly all of its time',
};

/** The classes of Kafka's tools below `org.apache.kafka.tools`. */
export const kafkaClasses: Readonly<Record<string, string>> = {
  acls: 'AclCommand',
  'broker-api-versions': 'BrokerApiVersionsCommand',
  configs: 'ConfigCommand',
  'console-consumer': 'consumer.ConsoleConsumer',
  'console-producer': 'ConsoleProducer',
  'console-share-consumer': 'consumer.ConsoleShareConsumer',
  'consumer-groups': 'consumer.group.ConsumerGroupCommand',
  'consumer-perf-test': 'ConsumerPerformance',
  'delete-records': 'DeleteRecordsCommand',
  'dump-log': 'DumpLogSegments',
  features: 'FeatureCommand',
  'get-offsets': 'GetOffsetShell',
  'kafka-cluster': 'ClusterTool',
  'leader-election': 'LeaderElectionCommand',
  'log-dirs': 'LogDirsCommand',
  'metadata-quorum': 'MetadataQuorumCommand',
  'producer-perf-test': 'ProducerPerformance',
  'reassign-partitions': 'reassign.ReassignPartitionsCommand',
  'share-groups': 'consumer.group.ShareGroupCommand',
  'streams-application-reset': 'StreamsResetter',
  'streams-groups': 'streams.StreamsGroupCommand',
  topics: 'TopicCommand',
  transactions: 'TransactionsCommand',
  'verifiable-consumer': 'VerifiableConsumer',
  'verifiable-producer': 'VerifiableProducer',
};

const settings = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
  'default.replication.factor': '3',
  'group.initial.rebalance.delay.ms': '0',
};

/** Returns the program and its first arguments, or undefined if the system lacks the operation. */
type Tools = (step: Step) => readonly string[] | undefined;
type Results = Map<Step, Cost | Error>;

const naruTools: Tools = (step) => [launcher('naru'), commandOf(step)];

function kafkaTools(classPath: string): Tools {
  return (step) => {
    const name = kafkaClasses[commandOf(step)];
    if (name === undefined || step.isOwn) return undefined;
    return ['java', ...shortRunOptions, '-cp', classPath, `org.apache.kafka.tools.${name}`];
  };
}

export const surveyCommands: SurveyPart = async function* (options) {
  const isWanted = ({ steps }: Scene): boolean => steps.some(({ operation }) => options.isSelected(operation));
  const scenes = clusterScenes.filter(isWanted);
  if (scenes.length > 0) {
    const peers = options.withKafka
      ? await ifKafkaIsAvailable("Kafka's tools", () => timeKafka(scenes, options))
      : undefined;
    await using naru = await startNaru({ settings });
    for (const scene of scenes)
      yield* timingsOf(scene, (size) => playOn(naru, scene, size, naruTools, options), peers ?? new Map());
  }
  for (const scene of hostScenes.filter(isWanted))
    yield* timingsOf(scene, (size) => play(scene, size, naruTools, options), new Map());
};

/** The start of a JVM takes seconds, so Kafka's tools run only at the usual size. */
function usualOf({ sizes }: Pick<Scene, 'sizes'>): number {
  return sizes[sizes.length >> 1] as number;
}

async function timeKafka(all: readonly Scene[], options: SurveyOptions): Promise<Results> {
  const tools = kafkaTools(await release.classPath());
  const scenes = all.filter(({ steps }) => steps.some((step) => tools(step) && options.isSelected(step.operation)));
  const results: Results = new Map();
  if (scenes.length === 0) return results;
  await using kafka = await startKafka({ settings });
  await untilQuiet(kafka);
  for (const scene of scenes)
    for (const [step, cost] of await playOn(kafka, scene, usualOf(scene), tools, options)) results.set(step, cost);
  return results;
}

async function* timingsOf(
  scene: Pick<Scene, 'input' | 'sizes'>,
  playAt: (size: number) => Promise<Results>,
  peers: Results,
): AsyncIterable<Timing | Error> {
  const { input, sizes } = scene;
  const plays: Results[] = [];
  for (const size of sizes) plays.push(await playAt(size));
  for (const step of plays[0]?.keys() ?? []) {
    const { operation } = step;
    const [results, peer] = [plays.map((play) => play.get(step) as Cost | Error), peers.get(step)];
    const failure = results.find((result) => result instanceof Error);
    if (peer instanceof Error) yield new Error(`${operation} failed on Kafka: ${peer.message}`);
    if (failure !== undefined) {
      yield new Error(`${operation} failed at size ${sizes[results.indexOf(failure)]}: ${failure.message}`);
      continue;
    }
    const naru = results as Cost[];
    const hasPeer = peer !== undefined && !(peer instanceof Error);
    if (sizes.length > 1 || !hasPeer) yield { operation, input, sizes, naru };
    if (!hasPeer) continue;
    const usual = sizes.indexOf(usualOf(scene));
    const name = sizes.length > 1 ? `${operation} beside Kafka` : operation;
    yield { operation: name, input, sizes: [usualOf(scene)], naru: naru.slice(usual, usual + 1), peer: [peer] };
  }
}

/** Leaves no topic, group or ACL that a later scene would count. */
async function playOn(
  system: System,
  scene: Scene,
  size: number,
  tools: Tools,
  options: SurveyOptions,
): Promise<Results> {
  const { bootstrapServers } = system;
  await using client = new Client({ bootstrapServers, logger: false });
  const onCluster: Scene<Stage> = {
    ...scene,
    setUp: async (stage) => {
      const variables = await scene.setUp({ ...stage, client, bootstrapServers, isKafka: tools !== naruTools });
      await untilQuiet(system, 3_000, 100);
      return { bs: `--bootstrap-server ${bootstrapServers}`, ...variables };
    },
  };
  const results = await play(onCluster, size, tools, options);
  await using admin = client.admin();
  const [groups, topics] = [await admin.listGroups(), await admin.listTopics()];
  await admin.deleteGroups(groups.map(({ groupId }) => groupId)).settled();
  await admin.deleteTopics(topics.map(({ name }) => name)).settled();
  await admin.deleteAcls([{ pattern: { type: 'topic' } }]).settled();
  return results;
}

/** Returns the results of the selected steps that the system has. */
async function play(scene: Scene<Stage>, size: number, tools: Tools, options: SurveyOptions): Promise<Results> {
  const { isSelected, random } = options;
  const steps = scene.steps.filter(tools);
  const selected = steps.filter(({ operation }) => isSelected(operation));
  await using resources = new AsyncDisposableStack();
  const directory = mkdtempSync(join(tmpdir(), 'naru-commands-'));
  resources.defer(() => rmSync(directory, { recursive: true, force: true }));
  const stage = { size, name: drawnName(random), directory, random, resources };
  const own = await scene.setUp(stage).catch((error: Error) => error);
  if (own instanceof Error) return new Map(selected.map((step) => [step, own]));
  const results: Results = new Map();
  for (const step of steps) {
    if (results.size === selected.length) break;
    if (!step.isNeeded && !selected.includes(step)) continue;
    const variables = { name: stage.name, size, ...own };
    const result = await execute(tools(step) as string[], step, stage, variables).catch((error: Error) => error);
    if (selected.includes(step)) results.set(step, result);
  }
  return results;
}
