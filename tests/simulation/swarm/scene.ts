import type { SeededRandom } from '@naru/runtime/simulated';
import type { Backup } from '../backup/backup.ts';
import type { Queue } from '../queues/queue.ts';
import type { FaultAtlas } from './fault-atlas.ts';
import type { GroupMembers } from './group-members.ts';
import { pick } from './parameters.ts';
import type { Placement } from './placement.ts';
import type { QuorumMembers } from './quorum-members.ts';
import type { Resizing } from './resizing.ts';
import type { World } from './world.ts';

/** The context that a fault needs to choose its victim and take effect. */
export interface Scene {
  readonly world: World;
  /** The fault's own random sequence. */
  readonly random: SeededRandom;
  readonly durationMs: number;
  readonly atlas: FaultAtlas;
  readonly admin: AdminFaults;
  readonly placement: Placement;
  readonly resizing: Resizing;
  /** Undefined in a run without a group. */
  readonly group: GroupMembers | undefined;
  /** Undefined in a run without a share group. */
  readonly queue: Queue | undefined;
  /** Undefined in a run without a backup. */
  readonly backup: Backup | undefined;
  readonly members: QuorumMembers;
  /** Ends the fault after `ms`, unless all faults have been healed before. */
  after(ms: number, end: () => void): void;
  /**
   * Calls `isOver` after every event until it returns true, `ms` have passed or all faults are healed; then calls
   * `end`.
   */
  watch(ms: number, ambush: Ambush): void;
  /** Logs the action of the fault. */
  report(text: string): void;
  /** For faults that take effect later or perhaps never: to be called when they do. */
  readonly happened: () => void;
}

export interface Ambush {
  /** `host`: the machine whose code ran in the last event. */
  isOver(host: string | undefined): boolean;
  end(): void;
}

/** Faults that are requests of an administrator. */
export interface AdminFaults {
  recreateTopic(): void;
  addPartition(): void;
}

/** Returns whether the fault took effect. False: there was no victim, or it calls `happened` later. */
export type Action = (scene: Scene) => boolean;

/** The hosts that are up and not paused. */
export const running = (world: World, hosts: readonly string[]): readonly string[] =>
  hosts.filter((host) => world.node(host).alive && !world.node(host).paused);
export const brokerHosts = (world: World): readonly string[] => world.brokerIds.map((id) => `b${id}`);
export const coordinatorHosts = (world: World): readonly string[] => world.coordinatorIds.map((id) => `c${id}`);

/** A random one of the hosts, or none if there are none. */
export function oneOf(hosts: readonly string[], random: SeededRandom): readonly string[] {
  return hosts.length === 0 ? [] : [pick(hosts, random)];
}

/** The host of the controller according to the newest metadata image, if it is running. */
export function controller(world: World): readonly string[] {
  let newest = { zxid: -1, controllerId: -1 };
  for (const { publisher } of world.brokers.values()) if (publisher.image.zxid > newest.zxid) newest = publisher.image;
  return newest.controllerId < 0 ? [] : running(world, [`b${newest.controllerId}`]);
}

/** The host of the coordinators' leader in the newest term, if it is running. */
export function coordinatorLeader(world: World): readonly string[] {
  let found: { host: string; term: number } | undefined;
  for (const [id, coordinator] of world.coordinators) {
    const { role, term } = coordinator.status();
    if (role === 'leader' && term > (found?.term ?? -1)) found = { host: `c${id}`, term };
  }
  return found === undefined ? [] : running(world, [found.host]);
}
