import type { Endpoint } from '../../harness/faults/network.ts';
import type { ShimControl } from '../../harness/faults/preload-shim.ts';
import type { ChaosCluster } from '../cluster/chaos-cluster.ts';
import type { DiskImage } from '../cluster/disk-image.ts';
import type { Layout } from '../cluster/layouts.ts';
import type { Dice } from '../cluster/power-loss.ts';
import type { GroupMembers } from '../workload/groups/members.ts';

/**
 * A host capability that a fault requires. `delay` delays messages, `shim` intercepts syncs and clocks, `mount`
 * provides ext4 images, `xfs` replaces them with XFS, `prlimit` limits open files, and `base` starts the cluster
 * with the base release from the git history. Restarted nodes run today's code.
 */
export type Capability = 'delay' | 'shim' | 'mount' | 'xfs' | 'prlimit' | 'base';

/** The nodes from which a fault chooses its victims. */
export interface Targets {
  /** Leader and followers of the first partition. */
  readonly leader: Endpoint;
  readonly followers: readonly Endpoint[];
  readonly controller: Endpoint;
  readonly coordinatorLeader: Endpoint;
  readonly coordinatorFollowers: readonly Endpoint[];
}

export interface FaultContext extends Targets {
  readonly cluster: ChaosCluster;
  /** Topic of the workload, and its number of partitions. */
  readonly topic: string;
  readonly partitions: number;
  /** How long the fault lasts, in milliseconds. */
  readonly faultMs: number;
  readonly dice: Dice;
  /** The current roles, not those at the start of the fault. */
  targets(): Promise<Targets>;
  shim(name: Endpoint): ShimControl;
  /** Members of the workload's group. Throws if it has none. */
  readonly members: GroupMembers;
  /** The broker that coordinates the group; undefined if there is none. */
  groupCoordinator(): Endpoint | undefined;
  /** The file system of a node's data. Only for faults that need `mount`. */
  diskOf(name: Endpoint): DiskImage;
  /** Waits for new acknowledgements, and for new commits if the workload has transactions or a group. */
  awaitProgress(): Promise<void>;
  /** Adds a line to the report. */
  note(text: string): void;
  sleep(ms: number): Promise<void>;
}

/**
 * A fault that is injected during a cell. `run` does not need to clean up. Afterwards, the harness resumes paused
 * processes, restores the network and the syncs, frees disks, and restarts nodes that are down.
 */
export interface Fault {
  readonly name: string;
  readonly doc: string;
  /**
   * The remaining nodes can serve every partition, so acknowledgements must resume within the session timeout plus 2 s.
   */
  readonly isSurvivable: boolean;
  /** Overrides that limit for a fault that does not expire a session and therefore takes longer to detect. */
  readonly resumeMs?: number;
  readonly needs: readonly Capability[];
  /** By default, each of three brokers and three coordinators has its own disk. */
  readonly layout?: Layout;
  readonly brokerSettings?: Readonly<Record<string, string>>;
  /** By default, brokers get short timeouts, for which they may then be silent without being set aside. */
  readonly hasDefaultTimeouts?: boolean;
  /** The names of each broker's data directories. The default is `data`. */
  readonly dataDirectories?: readonly string[];
  /** The limit of open files with which the brokers run. Needs `prlimit`. */
  readonly openFilesMax?: number;
  /** Loses data that flush.before.ack=false does not protect. */
  readonly losesPageCache?: boolean;
  /** No write with acks=all may fail. */
  readonly isOrderly?: boolean;
  run(context: FaultContext): Promise<void>;
}

/** How long writes may stop after a full disk or a one-way cut, in milliseconds. */
export const resumeMs = 10_000;

/**
 * Holds a fault for clearly longer than `resumeMs`, so that writes must resume during the fault. No node may exit in
 * the meantime.
 */
export async function holdWithoutExit(context: FaultContext): Promise<void> {
  await context.sleep(Math.max(context.faultMs, resumeMs + 6_000));
  const ended = context.cluster.nodes.find((node) => !node.isUp);
  if (ended !== undefined) throw new Error(`${ended.name} ${ended.reason}`);
}

/** Repeats `step` until the fault is over. */
export async function repeatedly(context: FaultContext, step: () => Promise<void>): Promise<void> {
  const until = performance.now() + context.faultMs;
  while (performance.now() < until) await step();
}

export function oneOf<T>(list: readonly T[], context: FaultContext): T {
  return list[Math.floor(context.dice() * list.length)] as T;
}
