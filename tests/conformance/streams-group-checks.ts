import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Consumer, StreamsGroupDescription } from '@naru/client';
import type { KafkaRelease } from '../harness/kafka-release.ts';
import { Program, run } from '../harness/processes.ts';
import { waitUntil } from '../harness/wait.ts';
import type { World } from './suite.ts';

/** A `WordCount.java` that has run in a classic group, has counted "ferry" twice, and has stopped. */
export interface CountedWords {
  readonly release: KafkaRelease;
  readonly world: World;
  readonly classes: string;
  readonly application: string;
  readonly input: string;
  readonly output: string;
  /** Reads the output. */
  readonly consumer: Consumer;
  readonly verdict: (name: string, isGood: boolean, detail: string) => void;
}

const ourTool = join(import.meta.dirname, '..', '..', 'bin', 'kafka-streams-groups.sh');
const waitMs = 90_000;

/** The application continues in a streams group (KIP-1071), with two instances and exactly-once processing. */
export async function continueInStreamsGroup(counted: CountedWords): Promise<void> {
  const { world, application, verdict } = counted;
  await using admin = world.sdk.admin();
  // Members of a classic group do not leave when Kafka Streams closes.
  await admin.removeMembersFromConsumerGroup(application).settled();
  const set = { 'streams.num.standby.replicas': '1', 'streams.initial.rebalance.delay.ms': '500' };
  await admin.incrementalAlterConfigs([{ resource: { type: 'group', name: application }, set }]).orThrow();
  await admin.deleteTopics([`${application}-ever-changelog`]).orThrow();
  await using first = await Instance.start(counted, 'first:1');
  await checkCount(counted, 'continues with the offsets and state of the classic group', 3, first);
  const [changelog] = await admin.describeConfigs([{ type: 'topic', name: `${application}-ever-changelog` }]).settled();
  const policy = changelog?.entries.find(({ name }) => name === 'cleanup.policy')?.value;
  verdict('streams group: the coordinator creates a missing changelog', policy === 'compact,delete', `${policy}`);
  await using second = await Instance.start(counted, 'second:2');
  let group: StreamsGroupDescription | undefined;
  const isShared = await until(async () => {
    [group] = await admin.describeStreamsGroups([application]).settled();
    const tasks = group?.state === 'Stable' ? group.members.map(({ assignment }) => assignment) : [];
    return (
      tasks.map(({ active }) => active.length).join() === '1,1,1,1' && tasks.flatMap((one) => one.standby).length === 2
    );
  });
  verdict('streams group: four threads share active and standby tasks', isShared, JSON.stringify(group));
  const knowsHosts = await until(async () => {
    second.child.stdin.write('?');
    return /hosts \[first 2 (0, second 2 2|1, second 2 1|2, second 2 0)\]/.test(second.output);
  });
  verdict('streams group: an instance knows the partitions of both', knowsHosts, second.output.slice(-500));
  await checkTools(counted);
  await checkRecords(counted);
  const statuses = [await first.closeInput()];
  await checkCount(counted, 'the second instance takes over', 4, second);
  statuses.push(await second.closeInput());
  verdict('streams group: both exit without an error', statuses.join() === '0,0', first.output + second.output);
}

async function checkCount(counted: CountedWords, name: string, expected: number, instance: Instance): Promise<void> {
  await using producer = counted.world.sdk.producer();
  await producer.send({ topic: counted.input, value: 'ferry' });
  const counts: string[] = [];
  await until(async () => {
    for (const { key, value } of await counted.consumer.poll(500)) counts.push(`${key} ${value}`);
    return counts.length > 0;
  });
  const isRight = counts.join() === `ferry ${expected}`;
  counted.verdict(`streams group: ${name}`, isRight, `${counts} ${instance.output.slice(-500)}`);
}

async function checkTools({ release, world, application, input, verdict }: CountedWords): Promise<void> {
  const describe = ['--describe', '--group', application];
  for (const [name, flags, expected] of [
    ['--list', ['--list', '--state'], new RegExp(`${application} +Stable`)],
    ['--describe', describe, new RegExp(`${application} +${input} +1 `)],
    ['--describe --members', [...describe, '--members'], /ACTIVE: \d:\[\d\]; +STANDBY: 1:\[\d\];/],
  ] as const) {
    const argv = ['--bootstrap-server', world.servers, '--timeout', '30000', ...flags];
    const theirs = await release.java('org.apache.kafka.tools.streams.StreamsGroupCommand', argv);
    const ours = await run(ourTool, argv, { timeoutMs: waitMs });
    for (const [owner, { status, stdout, stderr }] of [
      ["Kafka's", theirs],
      ['our', ours],
    ] as const) {
      verdict(`${owner} kafka-streams-groups ${name}`, status === 0 && expected.test(stdout), stdout + stderr);
    }
  }
}

/** Apache Kafka decodes all six kinds of records. */
async function checkRecords({ release, world, verdict }: CountedWords): Promise<void> {
  const root = join(world.dataDirectory, 'broker-1');
  const logs = (await readdir(root, { recursive: true })).filter((path) =>
    /__consumer_offsets-\d+\/\d+\.log$/.test(path),
  );
  const argv = ['--offsets-decoder', '--files', logs.map((path) => join(root, path)).join()];
  const { stdout, stderr } = await release.java(release.classNames.dumpLog, argv);
  const fields = {
    17: 'metadataHash',
    19: 'processId',
    20: 'assignmentEpoch',
    21: 'standbyTasks',
    22: 'assignmentEpochs',
    23: 'stateChangelogTopics',
  };
  const unread = Object.entries(fields).filter(
    ([type, field]) => !new RegExp(`"type":"?${type}\\b.*"${field}"`).test(stdout),
  );
  const isClean = unread.length === 0 && !/Error at offset|Could not/.test(stdout + stderr);
  verdict('streams group: Kafka decodes its records', isClean, `${unread} ${stderr.slice(-500)}`);
}

function until(isDone: () => Promise<boolean>): Promise<boolean> {
  return waitUntil(isDone, waitMs, 250);
}

class Instance extends Program {
  readonly #directory: string;

  /** The endpoint is only a name: nothing listens there. */
  static async start(
    { release, world, classes, application, input, output }: CountedWords,
    endpoint: string,
  ): Promise<Instance> {
    const directory = await mkdtemp(join(tmpdir(), 'naru-conformance-'));
    const java = [
      '-Xmx256m',
      '-XX:TieredStopAtLevel=1',
      '-XX:+UseSerialGC',
      '-cp',
      `${classes}:${await release.classPath()}`,
    ];
    const settings = [
      'group.protocol=streams',
      'processing.guarantee=exactly_once_v2',
      `application.server=${endpoint}`,
      `state.dir=${directory}`,
    ];
    return new Instance([...java, 'WordCount', world.servers, application, input, output, ...settings], directory);
  }

  private constructor(argv: readonly string[], directory: string) {
    super('java', argv);
    this.#directory = directory;
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    await rm(this.#directory, { recursive: true });
  }
}
