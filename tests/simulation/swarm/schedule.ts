import type { SeededRandom } from '@naru/runtime/simulated';

/**
 * All kinds of faults except those listed separately below. A fault chooses its victim when it is injected, using
 * its own random sequence.
 */
export const faultKinds = [
  'clog',
  'slow-link',
  'reset-connections',
  'lose-requests',
  'lose-replies',
  'cut-pair',
  'cut-one-way',
  'isolate',
  'split',
  'cut-from-coordinators',
  'cut-from-brokers',
  'cut-clients',
  'crash-broker',
  'crash-leader',
  'crash-controller',
  'crash-coordinator',
  'crash-coordinator-leader',
  'crash-in-disk-call',
  'fast-bounce',
  'bounce-coordinator',
  'power-loss-of-coordinators',
  'recycle-coordinator',
  'crash-all-brokers',
  'power-loss',
  'power-loss-of-all',
  'pause-broker',
  'pause-leader',
  'pause-coordinator',
  'slow-disk',
  'failing-sync',
  'disk-full',
  'bit-flip',
  'truncate-file',
  'failing-read',
  'damage-small-file',
  'damage-broker',
  'damage-coordinator',
  'clock-jump',
  'maintenance',
  'controlled-shutdown',
  'coordinator-shutdown',
  'coordinator-transfer',
  'recreate-topic',
  'add-partition',
  'move-partition',
  'elect-preferred',
  'alter-config',
  'crash-member',
  'pause-member',
  'member-leaves',
  'crash-group-coordinator',
] as const;

/** Changes of the cluster's nodes and data directories (`operations.ts`). A run has either all of them or none. */
export const operationKinds = [
  'add-broker',
  'rebalance',
  'remove-broker',
  'replace-coordinator',
  'full-directory',
  'unmount-directory',
  'move-directory',
] as const;
export type OperationKind = (typeof operationKinds)[number];

/** Faults of scheduled records (`schedules/faults.ts`). */
export const reminderKinds = ['interrupt-delivery', 'skew-clock'] as const;
export type ReminderKind = (typeof reminderKinds)[number];

/** Faults of a share group (`queues/faults.ts`). */
export const queueKinds = [
  'crash-worker',
  'pause-worker',
  'close-worker',
  'delay-acknowledgements',
  'interrupt-share-write',
  'reset-queue',
] as const;
export type QueueKind = (typeof queueKinds)[number];

/** Faults of the backup and its store (`backup/faults.ts`). */
export const backupKinds = [
  'store-outage',
  'store-outage-of-broker',
  'slow-store',
  'late-store-writes',
  'wrong-store',
  'interrupt-round',
  'request-point',
  'lose-objects',
] as const;
export type BackupKind = (typeof backupKinds)[number];

/** Faults of all nodes of one host (`host-faults.ts`), in the runs that have a layout. */
export const hostKinds = ['host-down', 'host-isolated', 'host-paused', 'host-full', 'host-clock'] as const;
export type HostKind = (typeof hostKinds)[number];

/** The faults of `service/faults.ts`, in the runs whose brokers have their default timeouts. */
export const slowKinds = ['host-slow-disk', 'host-hung-disk', 'host-starved', 'host-lossy', 'host-delayed'] as const;
export type SlowKind = (typeof slowKinds)[number];

/** The procedures of the operator's manual that replace, copy, move or restore a node or a disk (`procedures/`). */
export const procedureKinds = [
  'replace-broker',
  'copy-broker',
  'restore-broker',
  'abandon-broker',
  'replace-disk',
  'move-files',
  'reinstall-coordinator',
  'abandon-coordinator',
] as const;
export type ProcedureKind = (typeof procedureKinds)[number];

/** Nodes exchange their addresses in half of the runs with slow hosts. */
export const addressKind = 'exchange-addresses';

/** In some runs, one of these faults is injected alone after the recovery and never ends (`lasting-fault.ts`). */
export const lastingKinds = ['lasting-cut-of-leader', 'lasting-cut-of-quorum-leader', 'lasting-full-disk'] as const;
export type LastingKind = (typeof lastingKinds)[number];

/** Faults that wait for a specific point in the protocol (`ambushes.ts`). They have their own weathers. */
export const ambushKinds = [
  'bounce-voter',
  'bounce-joiner',
  'overtake-controller',
  'outlive-topic',
  'return-alone',
] as const;

export type AmbushKind = (typeof ambushKinds)[number];
export type FaultKind =
  | (typeof faultKinds)[number]
  | OperationKind
  | QueueKind
  | ReminderKind
  | BackupKind
  | HostKind
  | SlowKind
  | ProcedureKind
  | typeof addressKind
  | AmbushKind;

export interface Fault {
  /**
   * Index in the drawn schedule. It names the fault's random sequence, so that a fault stays the same when others are
   * left out.
   */
  readonly id: number;
  readonly kind: FaultKind;
  /** Milliseconds since the workload started. */
  readonly atMs: number;
  /** For faults that end by themselves. */
  readonly durationMs: number;
}

/** The limits of the faults that the cluster of a run can survive. */
export interface Limits {
  readonly durationMs: number;
  readonly sessionTimeoutMs: number;
  readonly mayLosePower: boolean;
  readonly mayDamage: boolean;
  readonly hasGroup: boolean;
  readonly hasOperations: boolean;
  readonly weather: Weather;
}

/**
 * A weather is a profile of the faults that a run favours. Bugs that need several simultaneous faults of one kind are
 * rare in a uniform mixture.
 */
export const weathers = ['mixed', 'quorum', 'slow-quorum', 'damage'] as const;
/** Weathers with races that happen by chance only once in thousands of runs. */
export const ambushWeathers = ['duels', 'overtaking', 'alone'] as const;
export type Weather = (typeof weathers)[number] | (typeof ambushWeathers)[number];

const ambushesOf: Readonly<Partial<Record<Weather, readonly AmbushKind[]>>> = {
  duels: ['bounce-voter'],
  overtaking: ['bounce-joiner', 'overtake-controller', 'outlive-topic'],
  alone: ['return-alone'],
};
/** Weight of an ambush, relative to all kinds drawn before it. */
const ambushShare = 0.5;

const favourites: Readonly<Partial<Record<Weather, ReadonlySet<FaultKind>>>> = {
  quorum: new Set([
    'crash-coordinator',
    'crash-coordinator-leader',
    'bounce-coordinator',
    'power-loss-of-coordinators',
    'pause-coordinator',
    'isolate',
    'slow-link',
    'coordinator-transfer',
  ]),
  'slow-quorum': new Set(['fast-bounce', 'pause-broker', 'pause-leader', 'crash-leader', 'power-loss-of-coordinators']),
  damage: new Set(['truncate-file', 'bit-flip', 'crash-leader', 'crash-broker', 'fast-bounce']),
};
const favouriteWeight = 4;

const needPower: ReadonlySet<FaultKind> = new Set([
  'power-loss',
  'power-loss-of-all',
  'power-loss-of-coordinators',
  'failing-sync',
]);
const needAtlas: ReadonlySet<FaultKind> = new Set(['bit-flip', 'truncate-file']);
const needGroup: ReadonlySet<FaultKind> = new Set([
  'crash-member',
  'pause-member',
  'member-leaves',
  'crash-group-coordinator',
]);
/** Faults of the `churn` topic. */
export const needChurn: ReadonlySet<FaultKind> = new Set(['recreate-topic', 'add-partition', 'outlive-topic']);
/** The other kinds have the weight 1. */
const unusualWeights: Readonly<Partial<Record<FaultKind, number>>> = {
  // These stop the whole cluster or delete its data.
  'power-loss-of-all': 0.15,
  'crash-all-brokers': 0.15,
  'recreate-topic': 0.15,
  'add-partition': 0.15,
  'failing-read': 0.6,
  'damage-coordinator': 0.6,
  'alter-config': 0.6,
  'damage-small-file': 1.8,
  'damage-broker': 1.8,
  maintenance: 1.8,
};

/** Swarm testing: each run draws some of the kinds, with its own weights, either evenly spaced or in bursts. */
export function drawSchedule(random: SeededRandom, limits: Limits): readonly Fault[] {
  const weights = new Map<FaultKind, number>();
  for (const kind of faultKinds) {
    const draw = random.nextFloat();
    if (needPower.has(kind) && !limits.mayLosePower) continue;
    if (needAtlas.has(kind) && !limits.mayDamage) continue;
    if (needGroup.has(kind) && !limits.hasGroup) continue;
    const isFavourite = favourites[limits.weather]?.has(kind) ?? false;
    if (draw < 0.45 && !isFavourite) continue;
    const weight = unusualWeights[kind] ?? (needGroup.has(kind) ? 2 : isFavourite ? favouriteWeight : 1);
    weights.set(kind, weight * draw);
  }
  for (const kind of ambushesOf[limits.weather] ?? []) weights.set(kind, ambushShare * totalOf(weights));
  const count = 24 + random.nextInt(26);
  // Mostly shorter than the time to detect a fault, sometimes longer.
  const meanMs = limits.sessionTimeoutMs * (0.1 + 0.5 * random.nextFloat());
  const bunched = random.chance(0.3);
  const faults = Array.from({ length: count }, (_, id): Fault => {
    const at = bunched ? (Math.floor(random.nextFloat() * 4) + 0.15 * random.nextFloat()) / 4 : random.nextFloat();
    return {
      id,
      kind: draw(weights, random),
      atMs: Math.floor(at * limits.durationMs),
      durationMs: Math.ceil(random.delayMs({ minMs: 5, meanMs })),
    };
  });
  if (limits.hasOperations) faults.push(...drawOperations(random, faults.length, limits));
  return faults.sort((a, b) => a.atMs - b.atMs || a.id - b.id);
}

/** Operations take seconds, so they start early enough to overlap with the other faults. */
function drawOperations(random: SeededRandom, firstId: number, limits: Limits): readonly Fault[] {
  return ([...operationKinds, 'move-directory', 'move-directory'] as const).map((kind, index) => ({
    id: firstId + index,
    kind,
    atMs: random.nextInt(Math.floor(0.7 * limits.durationMs)),
    durationMs: 200 + random.nextInt(Math.floor(0.25 * limits.durationMs)),
  }));
}

/** A run with a share group has its own faults, and more of those that move or replace its state. */
export function drawQueueFaults(random: SeededRandom, firstId: number, durationMs: number): readonly Fault[] {
  const moves = ['move-partition', 'elect-preferred', 'crash-group-coordinator', 'recreate-topic'] as const;
  return ([...queueKinds, ...moves, 'add-partition', 'move-partition', 'interrupt-share-write'] as const)
    .filter(() => random.chance(0.6))
    .map((kind, index) => ({
      id: firstId + index,
      kind,
      atMs: random.nextInt(durationMs),
      durationMs: 1 + random.nextInt(1_500),
    }));
}

/** A run with a backup has its own faults, and more of those that change what a round has to save. */
export function drawBackupFaults(random: SeededRandom, firstId: number, durationMs: number): readonly Fault[] {
  const changes = ['move-partition', 'elect-preferred', 'recreate-topic', 'add-partition'] as const;
  return ([...backupKinds, ...changes, 'interrupt-round', 'lose-objects'] as const)
    .filter(() => random.chance(0.6))
    .map((kind, index) => ({
      id: firstId + index,
      kind,
      atMs: random.nextInt(durationMs),
      durationMs: 1 + random.nextInt(3_000),
    }));
}

export function drawHostFaults(random: SeededRandom, firstId: number, durationMs: number): readonly Fault[] {
  return [...hostKinds, ...hostKinds]
    .filter(() => random.chance(0.6))
    .map((kind, index) => ({
      id: firstId + index,
      kind,
      atMs: random.nextInt(durationMs),
      durationMs: 1 + random.nextInt(kind === 'host-clock' ? 8_000 : 3_000),
    }));
}

/** Most of these last long enough for the host to be set aside. They end with the other faults at the latest. */
export function drawSlowFaults(random: SeededRandom, firstId: number, faultsMs: number): readonly Fault[] {
  const kinds = [...slowKinds, 'host-paused', 'host-isolated'] as const;
  return Array.from({ length: 2 + random.nextInt(4) }, (_, index) => {
    const atMs = random.nextInt(faultsMs - 2_000);
    const durationMs = Math.min(1_000 + random.nextInt(7_000), faultsMs - atMs - 1);
    return { id: firstId + index, kind: kinds[random.nextInt(kinds.length)] as FaultKind, atMs, durationMs };
  });
}

/** The duration is the time for which the old process or disk stays away. */
export function drawProcedures(random: SeededRandom, firstId: number, faultsMs: number): readonly Fault[] {
  // A restore needs an older copy of the disk, and a move needs a second directory, so they often have no effect.
  return ([...procedureKinds, 'replace-broker', 'copy-broker', 'restore-broker', 'move-files'] as const)
    .filter(() => random.chance(0.5))
    .map((kind, index) => ({
      id: firstId + index,
      kind,
      atMs: random.nextInt(Math.floor(0.7 * faultsMs)),
      durationMs: 1 + random.nextInt(8_000),
    }));
}

/** The duration is the time for which the DNS is outdated or slow. */
export function drawAddressFaults(random: SeededRandom, firstId: number, faultsMs: number): readonly Fault[] {
  return Array.from({ length: random.chance(0.5) ? 0 : 1 + random.nextInt(3) }, (_, index) => {
    const atMs = random.nextInt(faultsMs - 2_000);
    return { id: firstId + index, kind: addressKind, atMs, durationMs: 1 + random.nextInt(1_999) };
  });
}

function totalOf(weights: ReadonlyMap<FaultKind, number>): number {
  let total = 0;
  for (const weight of weights.values()) total += weight;
  return total;
}

function draw(weights: ReadonlyMap<FaultKind, number>, random: SeededRandom): FaultKind {
  let left = random.nextFloat() * totalOf(weights);
  for (const [kind, weight] of weights) {
    left -= weight;
    if (left < 0) return kind;
  }
  return 'crash-broker';
}

export function drawReminderFaults(random: SeededRandom, firstId: number, durationMs: number): readonly Fault[] {
  return ([...reminderKinds, ...reminderKinds, 'interrupt-delivery', 'host-clock'] as const).map((kind, index) => ({
    id: firstId + index,
    kind,
    atMs: random.nextInt(durationMs),
    durationMs: 1 + random.nextInt(kind === 'interrupt-delivery' ? 1_500 : 6_000),
  }));
}
