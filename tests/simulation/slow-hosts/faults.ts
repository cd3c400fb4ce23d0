import type { Cluster } from './cluster.ts';
import type { Host } from './host.ts';

/** Returns the function that ends the fault. */
export type Fault = (host: Host, cluster: Cluster) => () => void;

const changed =
  (changes: Partial<Host>): Fault =>
  (host) => {
    const before = Object.keys(changes).map((name) => [name, host[name as keyof Host]]);
    Object.assign(host, changes);
    return () => Object.assign(host, Object.fromEntries(before));
  };

const starved =
  (runningShare: number, periodMs: number): Fault =>
  (host, cluster) => {
    const heals = [changed({ runningShare })(host, cluster), host.node.starve(runningShare, periodMs)];
    return () => heals.map((heal) => heal());
  };

const lossy =
  (share: number): Fault =>
  ({ node }, { sim }) => {
    const others = sim.nodes.filter((other) => other !== node);
    const lose = (loss: number) =>
      others.map(({ name }) => sim.network.setLoss(node.name, name, loss, { oneWay: true }));
    lose(share);
    return () => lose(0);
  };

const hung: Fault = ({ node }) => {
  node.disk.volume('/data').hang();
  return () => node.disk.volume('/data').heal();
};

export const faults = {
  'sync-50': changed({ addedSyncMs: 50 }),
  'sync-300': changed({ addedSyncMs: 300 }),
  /** A degraded disk is also slow to read. */
  degraded: changed({ addedSyncMs: 100, addedReadMs: 100 }),
  hung,
  starved: starved(0.1, 500),
  frozen: starved(0, 1e6),
  /** Too little for a leader under load, and enough for a follower. */
  limited: changed({ limitCores: 0.25 }),
  'lossy-10': lossy(0.1),
  'lossy-3': lossy(0.03),
} as const satisfies Record<string, Fault>;
