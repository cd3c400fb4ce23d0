import type { LogConfig } from '../log/log-config.ts';
import { type DeliveredRecord, deliveredRecord, refusalOf, roomIn } from './core/delivered-record.ts';
import { clockErrorMs, covers, nextOccurrence } from './core/recurrence.ts';
import type { Entry } from './core/schedule-index.ts';
import type { Found, Schedule } from './core/stored-records.ts';
import { failedMs } from './expiry.ts';
import type { Owner } from './schedule-context.ts';

/** What becomes of an entry that is due. */
export interface Occurrence {
  readonly entry: Entry;
  /** Empty if the record is missing from the log. */
  readonly id: string;
  /** The record for the topic, if it receives one. */
  readonly record?: DeliveredRecord;
  /** Why the record is lost. */
  readonly failure?: string;
  /** What remains in the internal topic. */
  readonly rest: Schedule | null;
}

export interface Circumstances {
  readonly nowMs: number;
  readonly config: LogConfig;
  readonly mayWrite: (owner: Owner) => boolean;
  /** The repeating records of the previous delivery, and the time of the attempt that appended it. */
  readonly previous: { readonly ids: ReadonlySet<string>; readonly sentMs: number } | undefined;
}

export function occurrenceOf(entry: Entry, found: Found | undefined, circumstances: Circumstances): Occurrence {
  const { nowMs, config, mayWrite, previous } = circumstances;
  const { id = '', stored } = found ?? {};
  if (stored === undefined) return { entry, id, failure: 'The stored record was damaged.', rest: null };
  const { recurrence, regularMs, dueMs, formerMs = 0 } = stored;
  const isRegular = recurrence !== undefined && regularMs === undefined;
  // If the clocks were wrong when they were set back, their return must not repeat an occurrence.
  const hasReturned = nowMs >= formerMs && nowMs - dueMs > clockErrorMs;
  // A delivery that has waited for its topic stands for all occurrences during that wait.
  const coveredMs = Math.max(previous?.ids.has(id) ? previous.sentMs : 0, hasReturned ? formerMs : 0);
  const isCovered = isRegular && covers(recurrence, coveredMs, dueMs);
  let rest: Schedule | null = null;
  let failure: string | undefined;
  try {
    rest = successorOf(stored, isCovered ? coveredMs : nowMs);
    if (isCovered) return { entry, id, rest };
  } catch (error) {
    // This broker may have older time zone data than the one that accepted the rule.
    failure = `The next occurrence cannot be computed: ${(error as Error).message}`;
  }
  let record = deliveredRecord(id, stored, rest?.dueMs);
  // The size was checked without the time of the successor.
  if (record.bytes > roomIn(config)) record = deliveredRecord(id, stored);
  if (!mayWrite(stored.owner as Owner)) failure ??= `${stored.owner.principal} no longer has Write on the topic.`;
  failure ??= refusalOf(record, config)?.message;
  if (failure === undefined) return { entry, id, record, rest };
  return {
    entry,
    id,
    failure,
    rest: rest ? { ...rest, failure } : { ...stored, failure, expiresMs: nowMs + failedMs },
  };
}

/** Skips the occurrences up to `afterMs`, so that an outage gives one record. */
function successorOf(stored: Schedule, afterMs: number): Schedule | null {
  const { recurrence, regularMs = stored.dueMs } = stored;
  const dueMs = recurrence && (regularMs > afterMs ? regularMs : nextOccurrence(recurrence, regularMs, afterMs));
  const computedMs = regularMs > afterMs ? stored.computedMs : afterMs;
  return dueMs === undefined ? null : { ...stored, dueMs, computedMs, regularMs: undefined, failure: '' };
}
