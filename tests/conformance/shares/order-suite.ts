// Java's share consumer with share.key.concurrency=1, while the leader of its partitions changes.
import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { lastingPath, removeWithRun } from '../../harness/guardian/run.ts';
import { type KafkaRelease, shortRunOptions } from '../../harness/kafka-release.ts';
import { Program } from '../../harness/processes.ts';
import { waitUntil } from '../../harness/wait.ts';
import type { CheckList } from '../check-list.ts';
import type { OwnSuite } from '../suite.ts';
import { FaultyCluster } from '../transactions/faulty-cluster.ts';
import { JobHistory } from './job-history.ts';

const patienceMs = 120_000;
const jobsPerTopic = 36_000;
/** The faults hit this broker. */
const victim = 1;

/**
 * Each topic has one partition, which all members then share. Many keys give a member a long list, and with few keys a
 * successor starts at once. With the third topic, a member fetches from two leaders.
 */
const topics = {
  many: { keysCount: 30, replicas: [victim, 2, 3] },
  few: { keysCount: 4, replicas: [victim, 2, 3] },
  other: { keysCount: 4, replicas: [2, 3, victim] },
} as const;

/** The settings that docs/clients/ordered-jobs.md prescribes. */
const oneAtATime = ['share.acquire.mode=record_limit', 'max.poll.records=1'];
const explicit = 'share.acknowledgement.mode=explicit';
/** Only shortens the wait for a frozen broker. */
const quickTimeout = 'request.timeout.ms=5000';

interface Group {
  readonly reads: readonly (keyof typeof topics)[];
  readonly settings: readonly string[];
  /** The duration of a job for each member. */
  readonly jobsMs: readonly number[];
  /** The last member pauses for this long after a poll that has returned nothing. */
  readonly pauseMs?: number;
  /**
   * The last member has Java's default settings, and so takes all keys that the others do not hold. If all members had
   * them, each could keep its share of the keys indefinitely, however small.
   */
  readonly hasDefaults?: boolean;
  /** A control must show this violation, which proves that the faults and the history can reveal it. */
  readonly shows?: 'late' | 'overlapping';
}

const jobsMs = [20, 20, 200];
const groups: Readonly<Record<string, Group>> = {
  'many-keys': { reads: ['many'], settings: oneAtATime, jobsMs },
  'few-keys': { reads: ['few', 'other'], settings: oneAtATime, jobsMs },
  explicit: { reads: ['few', 'other'], settings: [...oneAtATime, explicit], jobsMs },
  // The slow member's list must outlast a failover on a busy machine, and must end before its locks expire after 30 s.
  defaults: { reads: ['many'], settings: oneAtATime, jobsMs: [50, 50, 700], hasDefaults: true, shows: 'late' },
  'long-jobs': { reads: ['few'], settings: oneAtATime, jobsMs: [20, 20, 10_000], shows: 'overlapping' },
  pausing: { reads: ['few'], settings: oneAtATime, jobsMs: [20, 20, 20], pauseMs: 10_000, shows: 'late' },
};

interface Fault {
  readonly name: string;
  begin(cluster: FaultyCluster): unknown;
  end(cluster: FaultyCluster): unknown;
}

const faults: readonly Fault[] = [
  { name: 'an orderly stop', begin: (cluster) => cluster.stop(victim), end: (cluster) => cluster.restart(victim) },
  { name: 'a kill', begin: (cluster) => cluster.kill(victim), end: (cluster) => cluster.restart(victim) },
  {
    name: 'a cut that leaves the leader only its clients',
    begin: (cluster) => cluster.cutOff(victim, { keepsClients: true }),
    end: (cluster) => cluster.heal(),
  },
  {
    // A leader that woke up could send a delivery from before the freeze, which no setting prevents.
    name: 'a freeze',
    begin: (cluster) => cluster.signal(victim, 'SIGSTOP'),
    end: (cluster) => cluster.kill(victim).then(() => cluster.restart(victim)),
  },
];

export function orderedShares(release: KafkaRelease): OwnSuite {
  return {
    name: `failover-ordered-shares-${release.version}`,
    runAlone: async (list) => {
      const classes = await release.compile(join(import.meta.dirname, 'OrderedMembers.java'));
      const directory = await mkdtemp(lastingPath('naru-ordered-shares-'));
      const keep = removeWithRun(directory);
      try {
        await runIn(directory, `${classes}:${await release.classPath()}`, list);
      } finally {
        keep();
        await rm(classes, { recursive: true });
      }
      const isGood = list.checks.every(({ outcome }) => outcome.kind === 'passed');
      if (isGood && !process.env.NARU_CONFORMANCE_KEEP) await rm(directory, { recursive: true, force: true });
      else console.log(`The logs are in ${directory}`);
      return '';
    },
  };
}

async function runIn(directory: string, classPath: string, list: CheckList): Promise<void> {
  await using cluster = await FaultyCluster.start(directory);
  await fillQueues(cluster);
  const members = Object.entries(groups).flatMap(([id, { reads, jobsMs, pauseMs = 0, hasDefaults, settings }]) =>
    jobsMs.map((ms, i) => {
      const isLast = i === jobsMs.length - 1;
      const all = [`group.id=${id}`, `client.id=${i}`, quickTimeout, ...(isLast && hasDefaults ? [] : settings)];
      return [reads.join(' '), ms, isLast ? pauseMs : 0, ...all].join();
    }),
  );
  const argv = [...shortRunOptions, '-cp', classPath, 'OrderedMembers', cluster.servers, ...members];
  await using program = new Program('java', argv, { logFile: join(directory, 'client.log') });
  const histories = new Map(Object.keys(groups).map((id) => [id, new JobHistory()]));
  createInterface(program.child.stdout).on('line', (line) => {
    const [group = '', member = '', event = '', key = '', number] = line.split(' ');
    histories.get(group)?.add(member, event, key, Number(number));
  });
  const until = async (what: string, holds: () => boolean): Promise<void> => {
    if ((await waitUntil(() => !program.isRunning || holds(), patienceMs)) && program.isRunning) return;
    throw new Error(program.isRunning ? `timed out waiting until ${what}` : `Java ${program.exitReason}`);
  };
  /** Two steps, because one could have begun before the change. The slow members of a control hold up some keys. */
  const advance = async (when: string): Promise<void> => {
    for (const [id, now, before] of Array.from(
      histories,
      ([id, { started }]) => [id, started, new Map(started)] as const,
    )) {
      const { reads, shows } = groups[id] as Group;
      const countMin = shows ? 1 : reads.reduce((sum, topic) => sum + topics[topic].keysCount, 0);
      const advanced = (): unknown[] => [...now].filter(([key, number]) => number >= (before.get(key) ?? 0) + 2);
      await until(`the keys of ${id} advance ${when}`, () => advanced().length >= countMin);
    }
  };
  const leaders = (): number[] => [cluster.leaderOf('many', 0), cluster.leaderOf('few', 0)];
  const { held, late } = histories.get('defaults') as JobHistory;
  await advance('at first');
  for (const { name, begin, end } of faults) {
    await until('the slow member has a long list', () => late.length > 0 || (held.get('2') ?? 0) >= 20);
    await begin(cluster);
    await until(`${name} moves the partitions`, () => leaders().every((id) => id > victim));
    await advance(`after ${name}`);
    await end(cluster);
    if (!(await cluster.isWhole(patienceMs))) throw new Error(`broker ${victim} has not caught up`);
    await cluster.sdk.admin().electLeaders('preferred').orThrow();
    await until('the partitions return', () => leaders().every((id) => id === victim));
    await advance('after the election of the preferred leader');
  }
  for (const [id, history] of histories) judge(id, history, list);
}

async function fillQueues({ sdk }: FaultyCluster): Promise<void> {
  const set = { 'share.key.concurrency': '1', 'share.auto.offset.reset': 'earliest' };
  const changes = Object.keys(groups).map((name) => ({ resource: { type: 'group', name } as const, set }));
  await sdk.admin().incrementalAlterConfigs(changes).orThrow();
  await using producer = sdk.producer();
  for (const [topic, { keysCount, replicas }] of Object.entries(topics)) {
    const configs = { 'min.insync.replicas': 2 };
    await sdk
      .admin()
      .createTopics([{ name: topic, assignments: [replicas], configs }])
      .orThrow();
    const jobAt = (_: unknown, i: number) => ({
      topic,
      key: topic + (i % keysCount),
      value: `${Math.floor(i / keysCount)}`,
    });
    await producer.sendMany(Array.from({ length: jobsPerTopic }, jobAt));
  }
}

function judge(id: string, history: JobHistory, list: CheckList): void {
  const { jobsMs, hasDefaults, shows } = groups[id] as Group;
  const { members, startsCount, longestPoll } = history;
  list.verdict(
    `${id}: all members run jobs`,
    members.size === jobsMs.length,
    `${members.size} did`,
    `${startsCount} starts`,
  );
  if (!hasDefaults) list.verdict(`${id}: a poll returns one job`, longestPoll === 1, `${longestPoll} jobs`);
  const violations = [
    ['early', 'starts before its predecessor has ended'],
    ['late', 'starts after its successor'],
    ['overlapping', 'still runs when its successor starts'],
  ] as const;
  for (const [kind, text] of violations) {
    const found = history[kind];
    if (kind === shows) {
      list.verdict(`${id}, a control: a job ${text}`, found.length > 0, 'none did', `${found.length} jobs`);
      return;
    }
    list.verdict(`${id}: no job ${text}`, found.length === 0, found.slice(0, 10).join(' '));
  }
}
