import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { lastingPath, removeWithRun } from '../../harness/guardian/run.ts';
import { Program } from '../../harness/processes.ts';
import { waitUntil } from '../../harness/wait.ts';
import type { CheckList } from '../check-list.ts';
import { FaultyCluster } from '../transactions/faulty-cluster.ts';

export interface FailoverRun {
  /**
   * Receives the servers, the name of the topic and of the group, and the number of members. The topic has a partition
   * for each member. The program writes numbers to the partitions in turn, prints `acknowledged N` and `read N`, and
   * exits if its library gives up.
   */
  readonly command: readonly string[];
  readonly members: number;
  readonly coordinatorKills: number;
}

const name = 'numbers';
const patienceMs = 120_000;

export async function runThroughFailovers(run: FailoverRun, list: CheckList): Promise<void> {
  const directory = await mkdtemp(lastingPath('naru-failover-'));
  const keep = removeWithRun(directory);
  if (process.env.NARU_CONFORMANCE_KEEP) keep();
  const isGood = await runIn(directory, run, list).finally(keep);
  if (isGood && !process.env.NARU_CONFORMANCE_KEEP) await rm(directory, { recursive: true, force: true });
  else console.log(`The logs are in ${directory}`);
}

async function runIn(directory: string, run: FailoverRun, list: CheckList): Promise<boolean> {
  const { members, coordinatorKills } = run;
  await using cluster = await FaultyCluster.start(directory);
  await cluster.createTopic(name, members);
  const admin = cluster.sdk.admin();
  await lengthenLoad(cluster);
  // kafka-go always tries the servers in order, so the worst case is the death of the first one.
  const [initial] = await admin.describeGroups([name]).orThrow();
  const servers = new Set([`${initial?.coordinator.host}:${initial?.coordinator.port}`, ...cluster.servers.split(',')]);
  const [command = '', ...argv] = [...run.command, [...servers].join(), name, String(members)];
  await using program = new Program(command, argv, { cwd: directory, logFile: join(directory, 'client.log') });
  const printed = (word: string): Set<string> =>
    new Set(program.stdout.match(new RegExp(`(?<=^${word} )\\d+(?=\n)`, 'gm')));
  const eventually = async (holds: () => boolean | Promise<boolean>): Promise<boolean> =>
    (await waitUntil(() => !program.isRunning || holds(), patienceMs, 250)) && program.isRunning;

  /** Returns the first step that the client does not reach. */
  const obstacle = async (): Promise<string | undefined> => {
    const count = printed('acknowledged').size + 5 * members;
    if (!(await eventually(() => printed('acknowledged').size >= count))) return 'writes no records';
    const acknowledged = printed('acknowledged');
    if (!(await eventually(() => acknowledged.isSubsetOf(printed('read'))))) return 'does not read all records';
    const isComplete = async (): Promise<boolean> => {
      const [[group], offsets] = await Promise.all([
        admin.describeGroups([name]).settled(),
        admin.listGroupOffsets(name),
      ]);
      const committed = offsets.reduce((sum, one) => sum + (one.topic === name ? Number(one.offset ?? 0) : 0), 0);
      return group?.state === 'Stable' && group.members.length === members && committed >= acknowledged.size;
    };
    return (await eventually(isComplete)) ? undefined : 'lacks members, or does not commit';
  };
  const check = async (when: string): Promise<boolean> => {
    const found = await obstacle();
    const figure = `${printed('acknowledged').size} records`;
    list.verdict(`${members} members read everything ${when}`, !found, `it ${program.exitReason ?? found}`, figure);
    return found === undefined;
  };

  if (!(await check('at first'))) return false;
  for (let kill = 0; kill <= coordinatorKills; kill++) {
    const [group] = await admin.describeGroups([name]).orThrow();
    const victim = kill === 0 ? cluster.leaderOf(name, 0) : (group?.coordinator.id as number);
    await cluster.kill(victim);
    if (!(await check(kill === 0 ? 'after the death of a leader' : `after death ${kill} of the coordinator`)))
      return false;
    await cluster.restart(victim);
    if (!(await cluster.isWhole(patienceMs))) throw new Error(`broker ${victim} has not caught up`);
  }
  return await check('when all brokers have returned');
}

/** Commits many offsets for the group, so that heartbeats arrive while its next coordinator loads them. */
async function lengthenLoad(cluster: FaultyCluster): Promise<void> {
  await cluster.createTopic('ballast', 1);
  const admin = cluster.sdk.admin();
  const offsets = Array.from({ length: 5_000 }, () => ({ topic: 'ballast', partition: 0, offset: 0n }));
  for (let i = 0; i < 30; i++) await admin.alterGroupOffsets(name, offsets).orThrow();
}
