import { setTimeout as delay } from 'node:timers/promises';
import { client } from '../../tests/harness/faults/network.ts';
import { starve } from '../../tests/harness/faults/starvation.ts';
import type { HostedCluster } from './clusters.ts';
import { limitProcessor } from './cpu-limit.ts';
import type { Flood } from './flood.ts';
import { endpointOf, endpoints, hostIds, type Site } from './site.ts';
import type { State } from './state.ts';

export interface Scene {
  readonly site: Site;
  readonly cluster: HostedCluster;
  /** The host that has all roles. */
  readonly host: number;
  /** Disposing of it ends the fault. */
  readonly fault: AsyncDisposableStack;
  readonly notes: string[];
}

type Injection = (scene: Scene) => unknown;

export interface Case {
  readonly title: string;
  readonly inject: Injection;
  /** Only Naru runs a case with a state. */
  readonly state?: State;
  /** A load that begins before the fault. */
  readonly background?: Injection;
  /** The aim for the longest operation. The default is 3. */
  readonly secondsMax?: number;
  /** An earlier fault, which has ended when the measured one begins. */
  readonly prelude?: Injection;
  /** No role may move. */
  readonly isControl?: boolean;
  /** A control in which the leaders may move on trial, and return. */
  readonly hasTrial?: boolean;
  /** Limits all disks like the model of gp3, with these figures. */
  readonly disk?: { readonly mbPerSecond: number; readonly cachedMb: number };
  /** What the fault adds to the syncs of all hosts. */
  readonly syncDelayMs?: number;
}

const slowSyncs =
  (delayMs: number): Injection =>
  ({ site, host, fault }) =>
    fault.adopt(site.diskOf(host), (disk) => disk.reset()).setSyncs({ fails: false, delayMs });

const slowSyncsOfNeighbour: Injection = async ({ site, host }) => {
  const disk = site.diskOf((host % hostIds.length) + 1);
  disk.setSyncs({ fails: false, delayMs: 300 });
  await delay(3_000);
  disk.reset();
  await delay(2_000);
};

const degraded: Injection = (scene) => {
  slowSyncs(100)(scene);
  scene.site.diskOf(scene.host).delayReads(100);
};

const starved: Injection = ({ cluster, host, fault }) => fault.use(starve((signal) => cluster.signal(host, signal)));

const limited =
  (cores: number): Injection =>
  ({ cluster, host, fault }) =>
    fault.use(limitProcessor(cluster.brokerPids.get(host) as number, cores));

const lossy =
  (share: number): Injection =>
  ({ site: { network }, host, fault }) => {
    fault.defer(() => network.heal());
    network.losePackets(endpointOf(host), share);
  };

const wrongMtu: Injection = ({ site: { network }, host, fault }) => {
  fault.defer(() => network.heal());
  network.dropLargePackets(endpointOf(host), 1_400);
};

const frozen: Injection = ({ cluster, host, fault }) => {
  fault.defer(() => cluster.signal(host, 'SIGCONT'));
  cluster.signal(host, 'SIGSTOP');
};

const cutOff: Injection = ({ site: { network }, host, fault }) => {
  fault.defer(() => network.heal());
  for (const other of endpoints) network.cut(endpointOf(host), other);
  for (const other of endpoints) network.cut(other, endpointOf(host));
};

const killed: Injection = ({ cluster, host, fault }) => {
  fault.defer(async () => void (await cluster.start(host)));
  return cluster.kill(host);
};

const paused: Injection = async (scene) => {
  frozen(scene);
  await delay(500);
  scene.cluster.signal(scene.host, 'SIGCONT');
};

const onAllHosts =
  (inject: Injection, gapMs = 0): Injection =>
  async (scene) => {
    for (const host of hostIds) {
      inject({ ...scene, host });
      if (gapMs > 0) await delay(gapMs);
    }
  };

const flooded =
  (flood: Flood): Injection =>
  async ({ site, cluster: { bootstrapServers, directory }, host, fault, notes }) => {
    const agent = site.startAgent(new URL('./flood.ts', import.meta.url), client, directory);
    fault.defer(() => agent.close());
    await agent.request({ command: 'start', bootstrapServers, host, ...flood });
    fault.defer(async () => void notes.push(await agent.request<string>({ command: 'stop' })));
  };

function withLossyDns({ title, inject }: Case): Case {
  return {
    title: `${title}, half of the DNS queries are lost`,
    inject: async (scene) => {
      await scene.site.loseQueries(0.5);
      await inject(scene);
      scene.fault.defer(async () => void scene.notes.push(`${await scene.site.loseQueries(0)} DNS queries lost`));
    },
  };
}

const silentHosts: Readonly<Record<string, Case>> = {
  frozen: { title: 'One host is frozen', inject: frozen },
  'cut-off': { title: 'One host is cut off', inject: cutOff },
  killed: { title: 'One host is killed', inject: killed },
};

const quietCases: Readonly<Record<string, Case>> = {
  'sync-50': { title: 'Syncs of one host take 50 ms longer', inject: slowSyncs(50) },
  'sync-300': { title: 'Syncs of one host take 300 ms longer', inject: slowSyncs(300) },
  'sync-1000': { title: 'Syncs of one host take 1,000 ms longer', inject: slowSyncs(1_000) },
  'hung-disk': { title: 'Syncs of one host hang', inject: slowSyncs(Number.POSITIVE_INFINITY) },
  starved: { title: 'One host runs a tenth of the time', inject: starved },
  'packet-loss': { title: 'One host loses 10 % of its packets', inject: lossy(0.1) },
  ...silentHosts,
  ...Object.fromEntries(Object.entries(silentHosts).map(([name, each]) => [`${name}-dns`, withLossyDns(each)])),
  'all-sync-140': {
    title: 'Syncs of all hosts take 140 ms longer',
    inject: onAllHosts(slowSyncs(140)),
    isControl: true,
    syncDelayMs: 140,
  },
  // Hosts that stopped at the same moments would never see each other's pauses.
  'all-starved': { title: 'All hosts run a tenth of the time', inject: onAllHosts(starved, 167), isControl: true },
  pause: { title: 'One host pauses for half a second', inject: paused, isControl: true },
};

const underLoad = (each: Case): Case => ({
  ...each,
  title: `${each.title}, at 15 MB/s`,
  background: flooded({ partitions: 6, perSecond: 15_000 }),
});

const alsoUnderLoad = ['sync-300', 'hung-disk', 'starved', 'packet-loss', 'frozen', 'killed', 'all-sync-140'];

export const badHostCases: Readonly<Record<string, Case>> = {
  ...quietCases,
  ...Object.fromEntries(alsoUnderLoad.map((name) => [`${name}-busy`, underLoad(quietCases[name] as Case)])),
  'killed-aged': {
    title: 'One host is killed, after two days of commits',
    state: { commits: 38_000, transactions: 5_000, finishedJobs: 20_000, deliveredRecords: 50_000 },
    inject: killed,
  },
  'killed-large': {
    title: 'One host is killed, with a large state',
    state: { groups: 2_000, transactionalIds: 3_000, waitingRecords: 80_000 },
    inject: killed,
  },
  'killed-wide': { title: 'One host is killed, with 2,000 partitions', state: { partitions: 2_000 }, inject: killed },
  'frozen-wide': { title: 'One host is frozen, with 2,000 partitions', state: { partitions: 2_000 }, inject: frozen },
  'sync-300-in-turn': {
    title: 'Syncs of one host take 300 ms longer, two seconds after those of another',
    prelude: slowSyncsOfNeighbour,
    inject: slowSyncs(300),
  },
  'degraded-replay': {
    title: 'Syncs and reads of one host take 100 ms longer, during a replay of 15 MB/s',
    background: flooded({ kind: 'replay', partitions: 1, mbPerSecond: 15 }),
    inject: degraded,
  },
  'packet-loss-3-busy': underLoad({ title: 'One host loses 3 % of its packets', inject: lossy(0.03) }),
  'mtu-busy': underLoad({ title: 'One host drops large packets', inject: wrongMtu, secondsMax: 10 }),
  // With a quarter of a core, the delays of this load would only just reach the threshold of 25 ms.
  'limited-busy': underLoad({ title: 'One broker has a limit of 0.15 cores', inject: limited(0.15) }),
  'all-limited-busy': underLoad({
    title: 'All brokers have a limit of 0.26 cores',
    inject: onAllHosts(limited(0.26)),
    isControl: true,
  }),
  'all-packet-loss-busy': underLoad({
    title: 'All hosts lose 3 % of their packets',
    inject: onAllHosts(lossy(0.03)),
    isControl: true,
  }),
};

export const fullLoadCases: Readonly<Record<string, Case>> = {
  spread: { title: 'Full load on six partitions', inject: flooded({ partitions: 6 }), isControl: true },
  'hot-partition': { title: 'Full load on one partition', inject: flooded({ partitions: 1 }), isControl: true },
  replay: {
    title: "A replay saturates its leader's disk, at 10 MB/s",
    background: flooded({ partitions: 6, perSecond: 10_000 }),
    inject: flooded({ kind: 'replay', partitions: 1 }),
    isControl: true,
    hasTrial: true,
    // Two cores cannot saturate the 125 MB/s of gp3 beside the other loads.
    disk: { mbPerSecond: 50, cachedMb: 64 },
  },
  bursts: {
    title: 'Bulk loads on a busy machine',
    inject: flooded({ kind: 'bursts', partitions: 6 }),
    isControl: true,
  },
};
