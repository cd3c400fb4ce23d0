import { RunLog } from '../swarm/run-log.ts';
import { Cluster, type Version } from './cluster.ts';
import { faults } from './faults.ts';
import { loads } from './loads.ts';

type FaultName = keyof typeof faults;

/** Injects the faults of a case, and returns when the last one has begun. */
type Script = (cluster: Cluster) => Promise<unknown>;

const names = Object.keys(faults) as FaultName[];
const pairs: readonly (readonly [FaultName, FaultName])[] = [
  ['sync-300', 'sync-300'],
  ['degraded', 'degraded'],
  ['sync-300', 'degraded'],
  ['starved', 'starved'],
  ['starved', 'lossy-10'],
  ['lossy-10', 'sync-50'],
];
const measuredTopic = 'measured';

const onAllHosts =
  (name: FaultName): Script =>
  async (cluster) => {
    for (const host of cluster.hosts) {
      faults[name](host, cluster);
      await cluster.sim.runFor(130);
    }
  };

/** The links between the brokers fail for two seconds, and those of broker 1 return last. */
const cutAllLinks: Script = async ({ sim }) => {
  const links = ['b2 b3', 'b1 b2', 'b1 b3'].map((link) => link.split(' ') as [string, string]);
  for (const link of links) sim.network.cut(...link);
  await sim.runFor(2_000);
  for (const link of links) {
    sim.network.heal(...link);
    await sim.runFor(300);
  }
};

/** The first fault ends after three seconds, and the second one begins two seconds later. */
const inTurn =
  (first: FaultName, second: FaultName): Script =>
  async (cluster) => {
    const heal = faults[first](cluster.hosts[0], cluster);
    await cluster.sim.runFor(3_000);
    heal();
    await cluster.sim.runFor(2_000);
    faults[second](cluster.hosts[1], cluster);
  };

/** The first fault ends and the second one begins when the leaders move, so that they resemble a load. */
const withTheLeaders =
  (first: FaultName, second: FaultName): Script =>
  async (cluster) => {
    const heal = faults[first](cluster.hosts[0], cluster);
    for (let i = 0; i < 50 && cluster.leaderOf(measuredTopic) === 1; i++) await cluster.sim.runFor(100);
    heal();
    faults[second](cluster.hosts[1], cluster);
  };

const scripts = new Map<string, Script>([
  ['none', async () => {}],
  ...names.map((name): [string, Script] => [name, async (cluster) => faults[name](cluster.hosts[0], cluster)]),
  ...(['starved', 'limited', 'lossy-10'] as const).map((name): [string, Script] => [`all-${name}`, onAllHosts(name)]),
  ['all-cut-off', cutAllLinks],
  // The load is on broker 1 or 2.
  ['third-sync-300', async (cluster) => faults['sync-300'](cluster.hosts[2], cluster)],
  ...pairs.flatMap(([first, second]): [string, Script][] => [
    [`${first}+${second}`, inTurn(first, second)],
    [`${first}>${second}`, withTheLeaders(first, second)],
  ]),
]);

/** Each name is a load, a slash, and its faults. */
export const caseNames: readonly string[] = Object.keys(loads).flatMap((load) =>
  [...scripts.keys()].map((script) => `${load}/${script}`),
);

export interface Run {
  readonly name: string;
  readonly versions: readonly Version[];
  readonly seed: number;
}

export interface Outcome {
  /** Of 40 small writes a second, from the sixth second after the last fault. */
  readonly medianMs: number;
  readonly longestMs: number;
  /** The most changes of leader that any partition has had. */
  readonly movesCount: number;
  readonly duplicatesCount: number;
  /** The writes are also quick if the backup makes no progress. */
  readonly isBackupMissing: boolean;
}

function durationMsOf(name: string): number {
  // A broker that is slow only while it leads must get its leaders back several times.
  if (name === 'steady/limited') return 60_000;
  // The second fault can make any release begin the backup again, and a short run would measure only when it did so.
  if (/^backup\/.*\+/.test(name)) return 25_000;
  // Bursts alone delay almost half of the writes, so a single slow second would decide the median of a short run.
  return /^burst(-unreplicated)?\//.test(name) ? 25_000 : 13_000;
}

export async function play(
  { name, versions, seed }: Run,
  log = new RunLog(),
): Promise<Outcome & { readonly cluster: Cluster }> {
  const [load, script] = name.split('/') as [keyof typeof loads, string];
  const cluster = new Cluster(seed, versions, log);
  const { sim } = cluster;
  await cluster.start();
  await sim.complete(cluster.createTopic(measuredTopic, 3));
  const tally = { duplicates: 0 };
  const runLoad = await sim.complete(loads[load](cluster, tally));
  const failRun = (error: unknown): void =>
    sim.at(0, () => {
      throw error;
    });
  const writes: { readonly startMs: number; endMs?: number }[] = [];
  const producer = cluster.client().producer();
  const random = sim.random.fork('writes');
  const write = (): void => {
    const timed: (typeof writes)[number] = { startMs: sim.nowMs };
    const sent = producer.send({ topic: measuredTopic, partition: writes.push(timed) % 3, value: 'v' });
    sent.then(() => Object.assign(timed, { endMs: sim.nowMs }), failRun);
    sim.at(25 * (0.5 + random.nextFloat()), write);
  };
  write();
  await sim.runFor(1_500);
  const moves = countMoves(cluster);
  runLoad().catch(failRun);
  await sim.runFor(4_000 + random.nextInt(250));
  log.write('FAULT', script);
  await scripts.get(script)?.(cluster);
  const settledMs = sim.nowMs + 5_000;
  await sim.runFor(durationMsOf(name));
  const msOf = ({ startMs, endMs = sim.nowMs }: (typeof writes)[number]): number => Math.round(endMs - startMs);
  const settled = writes.filter(({ startMs }) => startMs >= settledMs).map(msOf);
  return {
    medianMs: settled.sort((a, b) => a - b)[settled.length >> 1] as number,
    longestMs: Math.max(...writes.map(msOf)),
    movesCount: Math.max(...moves.map(({ count }) => count)),
    duplicatesCount: tally.duplicates,
    isBackupMissing: load === 'backup' && cluster.image.backup?.complete === undefined,
    cluster,
  };
}

function countMoves(cluster: Cluster): readonly { count: number }[] {
  const moves = [0, 1, 2].map((partition) => ({ leader: cluster.leaderOf(measuredTopic, partition), count: 0 }));
  const count = (): void => {
    for (const [partition, each] of moves.entries()) {
      const leader = cluster.leaderOf(measuredTopic, partition);
      if (leader !== each.leader) Object.assign(each, { leader, count: each.count + 1 });
    }
  };
  for (const { broker } of cluster.hosts) broker?.publisher.subscribe(count);
  return moves;
}
