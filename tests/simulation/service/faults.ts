import type { SimulatedNode } from '@naru/runtime/simulated';
import type { Death } from '../swarm/crash-points.ts';
import { dataDirectories } from '../swarm/parameters.ts';
import type { World } from '../swarm/world.ts';

type Heal = () => void;

/** Injects a fault into the nodes of one host, and returns the function that ends it. */
export type HostFault = (world: World, nodes: readonly string[]) => Heal;

const healAll =
  (heals: readonly Heal[]): Heal =>
  () => {
    for (const heal of heals) heal();
  };

const onNodes =
  (inject: (node: SimulatedNode, world: World) => Heal): HostFault =>
  (world, nodes) =>
    healAll(nodes.map((name) => inject(world.node(name), world)));

/** The links between the nodes of the host stay intact. */
const onLinks =
  (inject: (world: World, inside: string, outside: string) => Heal): HostFault =>
  (world, nodes) => {
    const others = world.sim.nodes.filter(({ name }) => !nodes.includes(name));
    return healAll(nodes.flatMap((inside) => others.map(({ name }) => inject(world, inside, name))));
  };

export const slowSyncs = (addedMs: number): HostFault =>
  onNodes(({ name, disk }, world) => {
    const sync = world.syncDelayOf(name);
    disk.times = { ...disk.times, sync: { minMs: sync.minMs + addedMs, meanMs: sync.meanMs + addedMs } };
    return () => {
      disk.times = { ...disk.times, sync };
    };
  });

export const starved = (share: number, periodMs: number): HostFault => onNodes((node) => node.starve(share, periodMs));

/** With `oneWay`, only the packets that the host sends are lost. */
export const lossy = (share: number, oneWay: boolean): HostFault =>
  onLinks(({ sim }, inside, outside) => {
    sim.network.setLoss(inside, outside, share, { oneWay });
    return () => sim.network.setLoss(inside, outside, 0);
  });

/** Delays the packets that the host sends. */
export const delayed = (addedMs: number): HostFault =>
  onLinks(({ sim, parameters: { networkDelay } }, inside, outside) => {
    const delay = { minMs: networkDelay.minMs + addedMs, meanMs: networkDelay.meanMs + addedMs };
    sim.network.setDelay(inside, outside, delay, { oneWay: true });
    return () => sim.network.setDelay(inside, outside, networkDelay);
  });

export const dropsLargePackets = (bytesMax: number): HostFault =>
  onLinks(({ sim }, inside, outside) => {
    sim.network.dropLargePackets(inside, outside, bytesMax);
    return () => sim.network.heal(inside, outside);
  });

const cutOff = (direction: 'both' | 'sent' | 'received'): HostFault =>
  onLinks(({ sim }, inside, outside) => {
    if (direction !== 'received') sim.network.cut(inside, outside, { oneWay: true });
    if (direction !== 'sent') sim.network.cut(outside, inside, { oneWay: true });
    return () => sim.network.heal(inside, outside);
  });

/** Clients still reach the host, whose broker cannot learn that it was replaced. */
const cutFromPeers = onLinks(({ sim, serverHosts }, inside, outside) => {
  if (serverHosts.includes(outside)) sim.network.cut(inside, outside);
  return () => sim.network.heal(inside, outside);
});

export const only =
  (kind: 'b' | 'c', fault: HostFault): HostFault =>
  (world, nodes) =>
    fault(
      world,
      nodes.filter((name) => name.startsWith(kind)),
    );

const dead = (how: Death): HostFault =>
  onNodes(({ name }, world) => {
    world.kill(name, how);
    return () => world.start(name);
  });

export const hungDisk = onNodes(({ disk }) => {
  const volumes = [...dataDirectories, '/coordinator'].map((path) => disk.volume(path));
  for (const volume of volumes) volume.hang();
  return healAll(volumes.map((volume) => () => volume.faults.delete('hung')));
});

const frozen = onNodes((node) => {
  node.pause();
  return () => node.resume();
});

/** The resolver of all hosts fails at the same time, as it does if the host has run one of the DNS servers. */
const withDns =
  (state: { readonly loss: number } | { readonly delayMs: number }, fault: HostFault): HostFault =>
  (world, nodes) => {
    const { dns } = world.sim.network;
    Object.assign(dns, state);
    return healAll([() => Object.assign(dns, { loss: 0, delayMs: 0 }), fault(world, nodes)]);
  };

/** The faults of one host during which the cluster keeps its service. */
export const serviceFaults = {
  'sync-50': slowSyncs(50),
  'sync-300': slowSyncs(300),
  'sync-1000': slowSyncs(1_000),
  'hung-disk': hungDisk,
  starved: starved(0.1, 500),
  // The default period of a container's CPU limit.
  throttled: starved(0.1, 100),
  lossy: lossy(0.1, true),
  'lossy-both-ways': lossy(0.1, false),
  'delay-50': delayed(50),
  'delay-300': delayed(300),
  frozen,
  'cut-off': cutOff('both'),
  'cannot-send': cutOff('sent'),
  'cannot-receive': cutOff('received'),
  killed: dead('crash'),
  'powered-off': dead('power-silent'),
  'killed-lossy-dns': withDns({ loss: 0.5 }, dead('crash')),
  'frozen-no-dns': withDns({ loss: 1 }, frozen),
  'cut-off-slow-dns': withDns({ delayMs: 4_000 }, cutOff('both')),
  'cut-from-peers': cutFromPeers,
  'frozen-broker': only('b', frozen),
  'frozen-coordinator': only('c', frozen),
  'stop-and-go': starved(0.5, 2_000),
} as const satisfies Record<string, HostFault>;

export type ServiceFault = keyof typeof serviceFaults;
export const serviceFaultNames = Object.keys(serviceFaults) as readonly ServiceFault[];
