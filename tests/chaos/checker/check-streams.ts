import {
  amountOf,
  type InputRecord,
  keysOf,
  requiredFaults,
  type StreamsHistory,
  type Update,
  windowKey,
} from '../workload/streams/streams-history.ts';
import { type Violation, Violations } from './violation.ts';

/** The statistics of an application in a run. */
export interface StreamsFigures {
  readonly settings: string;
  /** Committed updates of both tables. */
  readonly updates: number;
  readonly faults: readonly string[];
}

type Table = Map<string, number>;

const inputMin = 100;

/** Compares the committed output of an application with the output that its input implies. Has no side effects. */
export function checkStreams({ records, isCaching, faults }: StreamsHistory): Violation[] {
  if (records === undefined) return [{ rule: 'vacuous', message: 'the output of the application was not read' }];
  const violations = new Violations();
  const { input } = records;
  const expected = tablesOf(input);
  for (const name of ['counts', 'sums'] as const) {
    for (const text of differences(expected[name], records[name])) violations.add('A1', `${name}: ${text}`);
    const stepMax = name === 'counts' && !isCaching ? 1 : Number.POSITIVE_INFINITY;
    for (const text of wrongSteps(records[name], stepMax)) violations.add('A2', `${name}: ${text}`);
  }
  if (input.length < inputMin) violations.add('vacuous', `the application had only ${input.length} input records`);
  // Incorrect state becomes visible only when a later record uses it.
  const tested = faults.filter((fault) => input.some(({ timestamp }) => timestamp > fault.timestamp));
  for (const kind of requiredFaults) {
    if (!tested.some((fault) => fault.kind === kind))
      violations.add('vacuous', `no input followed a ${kind} of a working instance`);
  }
  return violations.list;
}

export function streamsFiguresOf({ records, faults }: StreamsHistory, settings: string): StreamsFigures {
  const updates = records === undefined ? 0 : records.counts.length + records.sums.length;
  return { settings, updates, faults: faults.map(({ kind }) => kind) };
}

function tablesOf(input: readonly InputRecord[]): { readonly counts: Table; readonly sums: Table } {
  const counts: Table = new Map();
  const sums: Table = new Map();
  for (const { sequence, timestamp } of input) {
    for (const key of keysOf(sequence)) {
      const window = windowKey(key, timestamp);
      counts.set(key, (counts.get(key) ?? 0) + 1);
      sums.set(window, (sums.get(window) ?? 0) + amountOf(sequence));
    }
  }
  return { counts, sums };
}

function differences(expected: Table, updates: readonly Update[]): string[] {
  const final: Table = new Map(updates.map(({ key, value }) => [key, value]));
  return [...new Set([...expected.keys(), ...final.keys()])]
    .filter((key) => final.get(key) !== expected.get(key))
    .map((key) => `${key} ends at ${final.get(key) ?? 'nothing'}, the input gives ${expected.get(key) ?? 'nothing'}`);
}

/** Every record adds at least 1, so each update of a key is larger than the one before. */
function* wrongSteps(updates: readonly Update[], stepMax: number): Generator<string> {
  const table: Table = new Map();
  for (const { key, value, offset } of updates) {
    const before = table.get(key) ?? 0;
    if (value <= before || value > before + stepMax) yield `${key} goes from ${before} to ${value} at offset ${offset}`;
    table.set(key, value);
  }
}
