// A topology and its input as data, so that they can be generated, shrunk, evaluated by definition and run in Java.

export type Windows =
  | { readonly kind: 'time'; readonly size: number; readonly advance: number; readonly grace: number }
  | { readonly kind: 'sliding'; readonly difference: number; readonly grace: number }
  | { readonly kind: 'session'; readonly gap: number; readonly grace: number };

export type JoinType = 'join' | 'leftJoin' | 'outerJoin';

/** An operator with its parents in `of`. An `aggregate` of two parents is a cogroup. */
export type Plan = { readonly of: readonly Plan[] } & (
  | { readonly op: 'stream' | 'table'; readonly topic: string }
  | { readonly op: 'rekey' | 'merge' | 'toStream' | 'regroup' }
  | { readonly op: 'joinStreams'; readonly type: JoinType; readonly windows: JoinSpan }
  | { readonly op: 'lookup' | 'joinByForeignKey'; readonly type: 'join' | 'leftJoin' }
  | { readonly op: 'aggregate'; readonly windows?: Windows; readonly isFinal?: boolean; readonly isUncached?: boolean }
  | { readonly op: 'filter' | 'mapValues'; readonly isStored?: boolean }
  | { readonly op: 'joinTables' | 'joinViews'; readonly type: JoinType; readonly isStored?: boolean }
  | { readonly op: 'suppress'; readonly after?: number }
);

export interface JoinSpan {
  readonly before: number;
  readonly after: number;
  readonly grace: number;
}

/** A commit, or a commit and a restart from the named copy of the state. */
export type Interruption = 'commit' | 'file' | 'changelog' | 'compacted';

export interface Input {
  readonly topic: string;
  readonly key: string;
  readonly value: string | null;
  readonly time: number;
  /** Follows the record in the runs that have interruptions. */
  readonly interruption?: Interruption | undefined;
}

export interface Case {
  readonly plan: Plan;
  readonly inputs: readonly Input[];
  readonly optimize?: boolean;
}

/** Records with this key only advance stream time. They pass every filter, and their results are not compared. */
export const closingKey = 'z';

/** The application's functions. Each input value is one letter, so a result shows exactly which records it contains. */
export const functions = {
  rekeyed: (key: string): string => (key === 'c' ? 'a' : key),
  added: (all: string, value: string): string => [...all, ...value].sort().join(''),
  joined: (left: string | null, right: string | null): string => `(${left ?? '-'}/${right ?? '-'})`,
  passes: (key: string, value: string): boolean => key === closingKey || value.length % 3 !== 2,
  mapped: (value: string): string => `${value}!`,
  groupOf: (key: string, value: string): string => (key === closingKey ? key : 'ab'.charAt(value.length % 2)),
  weightOf: (value: string): number => [...value].reduce((sum, letter) => sum + letter.charCodeAt(0), 1),
};

export function operatorsOf(plan: Plan): Plan[] {
  return [plan, ...plan.of.flatMap(operatorsOf)];
}

export function sourcesOf(plan: Plan): Map<string, 'stream' | 'table'> {
  return new Map(operatorsOf(plan).flatMap((one) => ('topic' in one ? [[one.topic, one.op]] : [])));
}

export function typeOf(plan: Plan): 'stream' | 'table' | 'windows' {
  if (['stream', 'rekey', 'merge', 'toStream', 'joinStreams', 'lookup'].includes(plan.op)) return 'stream';
  if (plan.op === 'aggregate') return plan.windows === undefined ? 'table' : 'windows';
  return plan.op === 'table' || plan.op === 'regroup' ? 'table' : typeOf(plan.of[0]!);
}

/** Whether a table promises to emit each of its rows once. */
export function emitsOnce(plan: Plan): boolean {
  if (plan.op === 'aggregate') return plan.isFinal === true;
  if (plan.op === 'suppress') return plan.after === undefined && !operatorsOf(plan.of[0]!).some(delays);
  return (plan.op === 'mapValues' || (plan.op === 'joinTables' && plan.type === 'join')) && plan.of.every(emitsOnce);
}

export function delays(plan: Plan): boolean {
  return plan.op === 'suppress' || (plan.op === 'aggregate' && plan.isFinal === true);
}

/** The sizes and grace periods of each operator. */
export function durationsOf(plan: Plan): number[][] {
  return operatorsOf(plan)
    .map((one) => Object.values(('windows' in one && one.windows) || one).filter((value) => typeof value === 'number'))
    .filter((durations) => durations.length > 0);
}

/** Whether no record is late by more than the shortest grace period. */
export function isPunctual({ plan, inputs }: Case): boolean {
  const grace = Math.min(...operatorsOf(plan).flatMap((one) => ('windows' in one ? (one.windows?.grace ?? []) : [])));
  return inputs.every(({ time }, i) => inputs.slice(0, i).every((earlier) => earlier.time - time <= grace));
}

/** Appends records that close every window and empty every buffer. */
export function closed({ plan, inputs, ...options }: Case): Case {
  const step = durationsOf(plan)
    .flat()
    .reduce((sum, duration) => sum + 2 * duration, 3);
  const last = Math.max(0, ...inputs.map(({ time }) => time));
  const rounds = Array.from({ length: 1 + operatorsOf(plan).filter(delays).length }, (_, i) => last + (i + 1) * step);
  // A cache that merged these records would leave a suppression with a time limit nothing to pass on to the next one.
  const interruption = operatorsOf(plan).some((one) => 'after' in one) ? ('commit' as const) : undefined;
  const closing = rounds.flatMap((time) =>
    Array.from(sourcesOf(plan).keys(), (topic) => ({ topic, key: closingKey, value: '.', time, interruption })),
  );
  return { plan, inputs: [...inputs, ...closing], ...options };
}
