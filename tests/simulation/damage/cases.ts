import type { DamageKind } from './file-damage.ts';

export const dataDirectories = ['/data', '/data2'] as const;
/**
 * `host`: broker 1, coordinator 1 or both go back to a point of the history in `operations.ts`. `store`: the cluster
 * has a backup, from which it is restored in the end.
 */
export const roles = ['broker', 'coordinator', 'host', 'store'] as const;
/**
 * `alone`: only the victim is killed. `stopped`, `killed`: the whole cluster. `lagging`: the whole cluster is killed
 * after node 3 of the victim's role has missed the last changes, so that only the victim and node 2 have them.
 * `powerless`: like `lagging`, but all unsynced writes are lost, so that the brokers depend on their journals.
 * `working`: like `lagging`, with scheduled records, and a share group whose workers have crashed among their jobs.
 * `aside`: the whole cluster is killed while broker 3 is set aside for its slow disk, so the ISRs have two members.
 */
export const outages = ['alone', 'stopped', 'killed', 'lagging', 'powerless', 'working', 'aside'] as const;
/**
 * The store loses objects `alone` under a running cluster, or while the cluster is `stopped`. With `killed`, it also
 * refuses writes for a while after the restart, so that the damage lasts.
 */
export const storeOutages: readonly (typeof outages)[number][] = ['alone', 'stopped', 'killed'];
/** Whether the victim restarts before or after the other nodes. */
export const orders = ['first', 'last'] as const;

/** Faults of one of two data directories. A failed or unmounted disk returns at a later restart. */
export const volumeFaults = ['swapped', 'failed', 'unmounted'] as const;

/**
 * `unreadable`: a segment has a bad sector. `clock`: the wall clock of the host is eight days ahead or behind.
 * `whole-host`: a fault of `host-faults.ts` hits all nodes of a host. `disaster`: one of `store-disasters.ts`.
 * `unchecked-epoch`: `flipped-epoch`, and the files that would reveal it are lost. `plausible-epoch`: the same with the
 * lowest bit, which gives an epoch that the partition may have reached. `mixed`: see `mixed-damage.ts`.
 */
export const epochFaults = ['unchecked-epoch', 'plausible-epoch'] as const;
export const machineFaults = ['unreadable', 'clock', 'whole-host', 'disaster', 'mixed', ...epochFaults] as const;

export interface Situation {
  readonly role: (typeof roles)[number];
  readonly outage: (typeof outages)[number];
  /** The number of data directories of each broker. The default is 1. */
  readonly directories?: number;
}

export interface Case extends Situation {
  readonly order: (typeof orders)[number];
  readonly damage: DamageKind | (typeof volumeFaults | typeof machineFaults)[number];
  /** The name of a target on the victim's disk. */
  readonly path: string;
}

export interface CaseReport {
  readonly case: Case;
  readonly failure: { readonly kind: string; readonly message: string } | undefined;
  readonly events: number;
  readonly cpuMs: number;
}

/** The arguments that select exactly this case. */
export function argumentsOf({ role, outage, order, damage, path, directories = 1 }: Case): string {
  return `--role ${role} --directories ${directories} --outage ${outage} --order ${order} --damage ${damage} --path '${path}'`;
}
