import { backupCounts } from '../backup/backup.ts';
import { backupSeedsBase } from '../backup/parameters.ts';
import { shareCounts } from '../checkers/shares.ts';
import { queueSeedsBase } from '../queues/parameters.ts';
import {
  procedureSeedsBase,
  type RunsWithTransactions,
  reminderSeedsBase,
  slowSeedsBase,
} from '../swarm/parameters.ts';
import type { RunReport } from '../swarm/run.ts';
import {
  addressKind,
  ambushKinds,
  backupKinds,
  faultKinds,
  hostKinds,
  lastingKinds,
  operationKinds,
  procedureKinds,
  queueKinds,
  reminderKinds,
  slowKinds,
} from '../swarm/schedule.ts';

/** A run with less than this proves nothing. */
const least = { acked: 100, elections: 2, faults: 10 } as const;
/** Largest share of runs in a sweep that may prove nothing. */
const vacuousShareMax = 0.05;
/** In a sweep of at least this many runs each of these must have happened. */
const sweepMin = 20;
const mustHappen = [
  'truncations',
  'isrChanges',
  'elections',
  'coordinatorTerms',
  'generations',
  'commits',
  'cleaned',
  'registers',
] as const;
/** In a sweep of at least this many runs every kind of fault must have taken effect. */
const allFaultsMin = 150;
/** Not every run can have these, so they are expected only from `allFaultsMin` runs on. */
const mustHappenToo = ['epochs', 'protocolChanges', 'denied', 'transactions'] as const;
/** The same for ambushes, which only an eighth of the runs have. */
const allAmbushesMin = 300;

export function isVacuous(report: RunReport): boolean {
  if (report.reminders !== undefined) return report.reminders < least.acked / 5 || faultsOf(report) === 0;
  if (report.backup !== undefined || report.seed > slowSeedsBase)
    return report.acked < least.acked / 2 || faultsOf(report) === 0;
  if (report.queue !== undefined) return report.queue.accepted < least.acked || faultsOf(report) < least.faults / 2;
  return report.acked < least.acked || report.elections < least.elections || faultsOf(report) < least.faults;
}

export function faultsOf(report: RunReport): number {
  return Object.values(report.faults).reduce((sum, count) => sum + count, 0);
}

/** Names what occurred in a run, as far as `vacuityOf` needs to know. */
export function activityOf(report: RunReport): string[] {
  return [
    ...[...mustHappen, ...mustHappenToo, 'setAside' as const].filter((what) => report[what] > 0),
    ...shareCounts.filter((name) => (report.queue?.[name] ?? 0) > 0).map((name) => `jobs ${name}`),
    ...backupCounts.filter((name) => (report.backup?.[name] ?? 0) > 0),
    ...Object.keys(report.faults),
    ...(report.violation === undefined && isVacuous(report) ? [`vacuous ${report.seed}`] : []),
  ];
}

/** Returns the reason why a sweep exercised too little of the system, or undefined if it exercised enough. */
export function vacuityOf(
  seeds: readonly number[],
  activity: ReadonlySet<unknown>,
  runs: RunsWithTransactions,
): string | undefined {
  const vacuous = seeds.filter((seed) => activity.has(`vacuous ${seed}`));
  const tolerated = seeds.length < sweepMin ? Math.max(0, seeds.length - 1) : vacuousShareMax * seeds.length;
  if (vacuous.length > tolerated)
    return `${vacuous.length} of ${seeds.length} runs proved nothing: ${vacuous.join(' ')}`;
  const above = (base: number): number => seeds.filter((seed) => seed > base).length;
  const procedureRuns = above(procedureSeedsBase);
  const slowRuns = above(slowSeedsBase) - procedureRuns;
  const reminderRuns = above(reminderSeedsBase) - above(slowSeedsBase);
  const backupRuns = above(backupSeedsBase) - above(reminderSeedsBase);
  const queueRuns = above(queueSeedsBase) - above(backupSeedsBase);
  const otherRuns = seeds.length - above(queueSeedsBase);
  const outcomesOfJobs = shareCounts.filter((name) => name !== 'bystanders').map((name) => `jobs ${name}`);
  const allFaults = [...faultKinds, ...lastingKinds];
  const missing = [
    ...(queueRuns < sweepMin ? [] : [...outcomesOfJobs, ...queueKinds]),
    ...(backupRuns < sweepMin ? [] : [...backupCounts, ...backupKinds]),
    ...(reminderRuns < sweepMin ? [] : reminderKinds),
    ...(slowRuns < sweepMin ? [] : [...slowKinds, addressKind, 'setAside']),
    ...(procedureRuns < 2 * sweepMin ? [] : procedureKinds),
    ...(otherRuns < sweepMin ? [] : mustHappen),
    ...(otherRuns < allFaultsMin ? [] : [...mustHappenToo, ...allFaults]),
    ...(otherRuns < allFaultsMin || runs === 'some' ? [] : hostKinds),
    ...(otherRuns < allAmbushesMin ? [] : [...ambushKinds, ...operationKinds]),
  ].filter((what) => !activity.has(what));
  return missing.length === 0 ? undefined : `missing in ${seeds.length} runs: ${missing.join(', ')}`;
}

/** Adds up the results of a sweep. */
export class Summary {
  readonly #reports: RunReport[] = [];

  add(report: RunReport): void {
    this.#reports.push(report);
  }

  get seeds(): number[] {
    return this.#reports.map(({ seed }) => seed);
  }

  get #queueSeeds(): number {
    return this.#reports.filter(({ queue }) => queue !== undefined).length;
  }

  lines(elapsedMs: number): string[] {
    const { length } = this.#reports;
    if (length === 0) return ['no seeds were played'];
    const seconds = elapsedMs / 1_000;
    const byCount = [...this.#faultCounts()].sort(([, a], [, b]) => b - a).map(([kind, count]) => `${kind} ${count}`);
    return [
      `seeds           ${length}, ${this.#sum((r) => (r.violation === undefined ? 0 : 1))} with a violation`,
      `time            ${seconds.toFixed(1)} s, ${(length / seconds).toFixed(2)} seeds/s`,
      `simulated       ${(this.#sum((r) => r.simulatedMs) / 3_600_000).toFixed(2)} hours`,
      `events          ${this.#sum((r) => r.events)}, median ${this.#median((r) => r.events)} a seed`,
      `acknowledged    ${this.#sum((r) => r.acked)} records, median ${this.#median((r) => r.acked)} a seed; polled ${this.#sum((r) => r.polled)}`,
      `elections       ${this.#sum((r) => r.elections)} of partitions, ${this.#sum((r) => r.coordinatorTerms)} terms of coordinators`,
      `ISR changes     ${this.#sum((r) => r.isrChanges)}, truncations ${this.#sum((r) => r.truncations)}, brokers set aside ${this.#sum((r) => r.setAside)}`,
      `groups          ${this.#sum((r) => r.generations)} generations, ${this.#sum((r) => r.epochs)} epochs of server-assigned groups, ${this.#sum((r) => r.protocolChanges)} protocol changes, ${this.#sum((r) => r.commits)} offsets committed; ${this.#sum((r) => r.cleaned)} records removed by compaction`,
      `share groups    ${this.#queueSeeds} seeds: ${shareCounts.map((name) => `${this.#sum((r) => r.queue?.[name] ?? 0)} ${name}`).join(', ')}`,
      `backups         ${this.#sum((r) => (r.backup ? 1 : 0))} seeds: ${backupCounts.map((name) => `${this.#sum((r) => r.backup?.[name] ?? 0)} ${name}`).join(', ')}`,
      `schedules       ${this.#sum((r) => r.reminders ?? 0)} records delivered`,
      `full ISR after  median ${this.#median((r) => r.recoveredMs)} ms, at most ${Math.max(...this.#reports.map((r) => Math.round(r.recoveredMs)))} ms after the end of the faults`,
      `faults          median ${this.#median(faultsOf)} a seed: ${byCount.join(', ')}`,
    ];
  }

  #faultCounts(): Map<string, number> {
    const counts = new Map<string, number>();
    for (const report of this.#reports) {
      for (const [kind, count] of Object.entries(report.faults)) counts.set(kind, (counts.get(kind) ?? 0) + count);
    }
    return counts;
  }

  #sum(of: (report: RunReport) => number): number {
    return this.#reports.reduce((sum, report) => sum + of(report), 0);
  }

  #median(of: (report: RunReport) => number): number {
    const sorted = this.#reports.map(of).sort((a, b) => a - b);
    return Math.round(sorted[sorted.length >> 1] ?? 0);
  }
}
