import { untilNextTick } from '@naru/runtime';
import { durationText } from '@naru/runtime/units';
import type { Logger } from './logger.ts';
import type { Labels, Metrics } from './metrics/index.ts';

/**
 * A type of non-fatal problem: the node is waiting for an event that may never occur, or is running in a degraded
 * state.
 */
export interface ConditionKind {
  /**
   * `error`: the node is not serving correctly, and `/readyz` returns 503. `warning`: the node is serving but requires
   * operator attention.
   */
  readonly severity: 'error' | 'warning';
  /** The text that is reported when the condition clears. */
  readonly over?: string;
  /** Requests of clients fail although the node stays ready, so operators see the condition as an error. */
  readonly failsClients?: boolean;
}

export type ConditionTable<Name extends string> = Readonly<Record<Name, ConditionKind>>;

/** A condition that is currently active. */
export interface Condition {
  readonly name: string;
  readonly severity: ConditionKind['severity'];
  /** The cause and the fix, in one line. */
  readonly text: string;
  /** Milliseconds since the epoch. */
  readonly sinceMs: number;
}

/** Reports that a condition has started, persists or has cleared. */
export interface Notice {
  readonly line: string;
  /** All current conditions after this change. */
  readonly conditions: readonly Condition[];
}

export interface ConditionsOptions {
  readonly clock: { monotonicMs(): number; wallMs(): number };
  readonly timers: { after(delayMs: number, callback: () => void): { cancel(): void } };
  readonly logger: Logger;
  readonly metrics?: Metrics;
  readonly onNotice?: (notice: Notice) => void;
}

/** How a condition affects one group. The text is only for users who may describe both the group and the topic. */
export interface GroupProblem {
  readonly group: string;
  readonly topic: string;
  readonly text: string;
}

interface AffectsGroups {
  /** The most important first. The text of the condition itself names no group, because it has other readers. */
  groups?(): readonly GroupProblem[];
}

export interface Probe extends AffectsGroups {
  /**
   * Returns the cause of the problem and its fix, or undefined if there is no problem. Called at every check, so it
   * must be cheap.
   */
  trouble(): string | undefined;
  /** Replaces the table's `over` text with a more specific one. */
  over?(): string | undefined;
}

/** A condition that is evaluated only when somebody asks. It is not logged, and it does not affect readiness. */
export interface Inspection extends AffectsGroups {
  trouble(): string | undefined;
  /** Records a trend. Called at every check, so it must be cheap. */
  sample?(): void;
}

/** A condition as operators see it. */
export interface ReportedCondition extends Omit<Condition, 'sinceMs'> {
  readonly groups?: GroupProblem[];
}

const groupProblemsMax = 200;

/**
 * Interval between checks. A condition is reported only if it is active at two consecutive checks, so that a brief
 * election is not reported.
 */
const checkIntervalMs = 500;
/** Delay until a persisting condition is reported again. It doubles with every report, up to the maximum. */
const repeatMsMin = 15_000;
const repeatMsMax = 600_000;

interface State {
  /** Start of the condition, by the monotonic clock and by the wall clock. */
  readonly sinceMs: number;
  readonly sinceWallMs: number;
  text: string;
  isReported: boolean;
  repeatMs: number;
  repeatAtMs: number;
}

/**
 * All conditions of a node. One timer checks every probe; changes are reported to `onNotice`, the log, `/readyz` and
 * the metrics. The parts of the node do not depend on this class: they only expose their state.
 */
export class Conditions<Name extends string = string> {
  readonly #table: ConditionTable<Name>;
  readonly #options: ConditionsOptions;
  readonly #probes = new Map<Name, Probe>();
  readonly #inspections = new Map<Name, Inspection>();
  readonly #states = new Map<Name, State>();
  #timer: { cancel(): void } | undefined;

  constructor(table: ConditionTable<Name>, options: ConditionsOptions) {
    this.#table = table;
    this.#options = options;
    if (options.metrics !== undefined) this.publish(options.metrics);
    this.#scheduleCheck();
  }

  publish(metrics: Metrics, labels: Labels = {}): void {
    for (const name of Object.keys(this.#table) as Name[]) {
      publishCondition(metrics, name, () => this.#textOf(name) !== undefined, labels);
    }
  }

  inspect(name: Name, inspection: Inspection): void {
    this.#inspections.set(name, inspection);
  }

  /** The watched and the inspected conditions that hold, in the order of the table. */
  report(isWanted: (name: Name) => boolean = () => true): ReportedCondition[] {
    return (Object.keys(this.#table) as Name[]).filter(isWanted).flatMap((name) => {
      const { severity, failsClients } = this.#table[name];
      const text = this.#textOf(name);
      if (text === undefined) return [];
      const groups = (this.#probes.get(name) ?? this.#inspections.get(name))?.groups?.().slice(0, groupProblemsMax);
      return [{ name, severity: failsClients ? 'error' : severity, text, ...(groups && { groups }) }];
    });
  }

  watch(name: Name, probe: Probe): void {
    this.#probes.set(name, probe);
  }

  /** The watched conditions that hold, errors first and then oldest first. */
  get current(): readonly Condition[] {
    const reported = [...this.#states].filter(([, { isReported }]) => isReported);
    const conditions = reported.map(([name, { text, sinceWallMs }]) => {
      return { name, severity: this.#table[name].severity, text, sinceMs: sinceWallMs };
    });
    const rank = { error: 0, warning: 1 };
    return conditions.sort((a, b) => rank[a.severity] - rank[b.severity] || a.sinceMs - b.sinceMs);
  }

  close(): void {
    this.#timer?.cancel();
  }

  #textOf(name: Name): string | undefined {
    const state = this.#states.get(name);
    return state?.isReported ? state.text : this.#inspections.get(name)?.trouble();
  }

  #scheduleCheck(): void {
    this.#timer = this.#options.timers.after(untilNextTick(this.#options.clock, checkIntervalMs), () => {
      for (const [name, probe] of this.#probes) this.#check(name, probe);
      for (const inspection of this.#inspections.values()) inspection.sample?.();
      this.#scheduleCheck();
    });
  }

  #check(name: Name, probe: Probe): void {
    const text = probe.trouble();
    const state = this.#states.get(name);
    if (text === undefined) {
      this.#states.delete(name);
      if (!state?.isReported) return;
      const over = probe.over?.() ?? this.#table[name].over ?? `${name} has ended`;
      this.#log(name, `${over} (after ${this.#durationOf(state)})`);
      return;
    }
    const nowMs = this.#options.clock.monotonicMs();
    if (state === undefined) {
      const sinceWallMs = this.#options.clock.wallMs();
      const pause = { repeatMs: repeatMsMin, repeatAtMs: nowMs + repeatMsMin };
      this.#states.set(name, { sinceMs: nowMs, sinceWallMs, text, isReported: false, ...pause });
      return;
    }
    state.text = text;
    if (!state.isReported) {
      state.isReported = true;
      this.#log(name, text);
    } else if (nowMs >= state.repeatAtMs) {
      state.repeatMs = Math.min(2 * state.repeatMs, repeatMsMax);
      state.repeatAtMs = nowMs + state.repeatMs;
      this.#log(name, `${text} (for ${this.#durationOf(state)})`);
    }
  }

  #durationOf({ sinceMs }: State): string {
    return durationText(this.#options.clock.monotonicMs() - sinceMs);
  }

  #log(name: Name, line: string): void {
    const { logger, onNotice } = this.#options;
    logger[this.#table[name].severity === 'error' ? 'error' : 'warn']({ condition: name }, line);
    onNotice?.({ line, conditions: this.current });
  }
}

/** Adds the series from which the alert of a condition follows. */
export function publishCondition(metrics: Metrics, name: string, holds: () => boolean, labels: Labels = {}): void {
  metrics.gauge('naru_condition', '1 while the condition holds', () => Number(holds()), { ...labels, condition: name });
}
