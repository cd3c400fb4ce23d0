import { setTimeout as delay } from 'node:timers/promises';
import { client } from '../../tests/harness/faults/network.ts';
import { starve } from '../../tests/harness/faults/starvation.ts';
import type { HostedCluster } from './clusters.ts';
import type { Flood } from './flood.ts';
import { endpointOf, endpoints, hostIds, type Site } from './site.ts';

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
  /** A load that begins before the fault. Busy brokers are outside the promise, so such a case has no aims. */
  readonly background?: Injection;
  /** No role may move. */
  readonly isControl?: boolean;
  /** What the fault adds to the syncs of all hosts. */
  readonly syncDelayMs?: number;
}

const slowSyncs =
  (delayMs: number): Injection =>
  ({ site, host, fault }) =>
    fault.adopt(site.diskOf(host), (disk) => disk.reset()).setSyncs({ fails: false, delayMs });

const starved: Injection = ({ cluster, host, fault }) => fault.use(starve((signal) => cluster.signal(host, signal)));

const lossy: Injection = ({ site: { network }, host, fault }) => {
  fault.defer(() => network.heal());
  network.losePackets(endpointOf(host), 0.1);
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
    fault.defer(async () => void notes.push(`${await agent.request({ command: 'stop' })} records of 1 KiB a second`));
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

export const badHostCases: Readonly<Record<string, Case>> = {
  'sync-50': { title: 'Syncs of one host take 50 ms longer', inject: slowSyncs(50) },
  'sync-300': { title: 'Syncs of one host take 300 ms longer', inject: slowSyncs(300) },
  'sync-1000': { title: 'Syncs of one host take 1,000 ms longer', inject: slowSyncs(1_000) },
  'hung-disk': { title: 'Syncs of one host hang', inject: slowSyncs(Number.POSITIVE_INFINITY) },
  starved: { title: 'One host runs a tenth of the time', inject: starved },
  'packet-loss': { title: 'One host loses 10 % of its packets', inject: lossy },
  'packet-loss-busy': {
    title: 'One host loses 10 % of its packets, beside a load of 20 MB/s',
    inject: lossy,
    background: flooded({ partitions: 6, perSecond: 20_000 }),
  },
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

export const fullLoadCases: Readonly<Record<string, Case>> = {
  spread: { title: 'Full load on six partitions', inject: flooded({ partitions: 6 }), isControl: true },
  'hot-partition': { title: 'Full load on one partition', inject: flooded({ partitions: 1 }), isControl: true },
};
