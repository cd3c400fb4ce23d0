import type { HeaderEntry } from '@naru/record';

/** A call of `schedule` or `cancelScheduled`. All times are those of a correct wall clock. */
export interface Call {
  readonly id: string;
  /** Undefined for a cancellation. */
  readonly record?: {
    /** Unique among all calls. */
    readonly value: string;
    readonly at?: number | undefined;
    readonly delayMs?: number | undefined;
    /** All declarations of an id have the same period, and none follows its cancellation. */
    readonly periodMs?: number | undefined;
  };
  readonly startedMs: number;
  /** Undefined while the outcome is unknown. */
  result?: { readonly endedMs: number; readonly wasWaiting: boolean; readonly dueMs?: number } | 'refused' | undefined;
}

/** A record in the target topic. */
export interface Arrival {
  readonly id: string;
  readonly value: string;
  readonly dueMs: number;
  /** When a reader first saw it. Its timestamp would come from the clock that is being tested. */
  readonly seenMs: number;
}

/** A coordinator with a wrong clock begins a delay at the time of its witnesses, whose responses take this long. */
const slackMs = 1_000;

type Finding = readonly [rule: 'D1' | 'D2' | 'D3' | 'D4' | 'D5', text: string];

export function arrivalOf(record: { value: unknown; headers: Iterable<HeaderEntry> }, seenMs: number): Arrival {
  const textOf = (bytes: unknown): string => Buffer.from(bytes as Uint8Array).toString();
  const headers = new Map(record.headers);
  const dueMs = Number(textOf(headers.get('schedule.due')));
  return { id: textOf(headers.get('schedule.id')), value: textOf(record.value), dueMs, seenMs };
}

/** Compares the calls, in their order, with the whole topic when no record waits any more. */
export function checkSchedules(
  calls: readonly Call[],
  arrivals: readonly Arrival[],
): { rule: string; message: string }[] {
  const callsById = Map.groupBy(calls, ({ id }) => id);
  const arrivalsById = Map.groupBy(arrivals, ({ id }) => id);
  return [...new Set([...callsById.keys(), ...arrivalsById.keys()])].flatMap((id) => {
    const [own, arrived] = [callsById.get(id) ?? [], arrivalsById.get(id) ?? []];
    const finding = checkArrivals(own, arrived) ?? checkResults(own, arrived) ?? checkRule(own, arrived);
    if (finding === undefined) return [];
    const lines = [...own, ...arrived].slice(0, 40).map((each) => JSON.stringify(each));
    return { rule: finding[0], message: [`${id} ${finding[1]}`, ...lines].join('\n') };
  });
}

function checkArrivals(calls: readonly Call[], arrivals: readonly Arrival[]): Finding | undefined {
  const seen = new Set<string | number>();
  for (const { value, dueMs, seenMs } of arrivals) {
    const { record, result, startedMs = 0 } = calls.find((call) => call.record?.value === value) ?? {};
    if (record === undefined || result === 'refused') return ['D4', `has ${value}, which was refused or never sent`];
    const occurrence = record.periodMs === undefined ? value : dueMs;
    if (seen.has(occurrence)) return ['D3', `has ${occurrence} twice`];
    seen.add(occurrence);
    const earlyMs = Math.max(dueMs, record.delayMs === undefined ? 0 : startedMs + record.delayMs - slackMs) - seenMs;
    if (earlyMs > 0) return ['D2', `has ${value} ${earlyMs} ms early`];
    if (record.periodMs === undefined && [record.at, result?.dueMs].some((ms = dueMs) => ms !== dueMs))
      return ['D4', `has ${value} with another due time`];
  }
  return undefined;
}

/**
 * A single record that has arrived was taken before the next change of its id. Any other waits until that change,
 * which must report it. After a call with an unknown outcome, both answers can be possible.
 */
function checkResults(calls: readonly Call[], arrivals: readonly Arrival[]): Finding | undefined {
  let possible = [false];
  for (const [index, { record, result }] of calls.entries()) {
    if (result === 'refused') continue;
    if (result !== undefined && !possible.includes(result.wasWaiting)) {
      return result.wasWaiting
        ? ['D4', `was reported as waiting by call ${index}, but was delivered or absent`]
        : ['D1', `was neither delivered nor found by call ${index}`];
    }
    const hasArrived = arrivals.some(({ value }) => value === record?.value);
    const waits = record !== undefined && (record.periodMs !== undefined || !hasArrived);
    possible = result !== undefined || hasArrived ? [waits] : [...possible, waits];
  }
  return possible.includes(false) ? undefined : ['D1', 'was neither delivered nor cancelled'];
}

function checkRule(calls: readonly Call[], arrivals: readonly Arrival[]): Finding | undefined {
  const periodMs = calls[0]?.record?.periodMs;
  if (periodMs === undefined) return undefined;
  const results = calls.flatMap(({ result }) => (typeof result === 'object' ? result : []));
  const cancelledMs = results.find(({ dueMs }) => dueMs === undefined)?.endedMs ?? Number.POSITIVE_INFINITY;
  if (arrivals.some(({ dueMs }) => dueMs > cancelledMs)) return ['D4', 'continues after its cancellation'];
  const times = [...results, ...arrivals].flatMap(({ dueMs }) => dueMs ?? []);
  if (new Set(times.map((ms) => ms % periodMs)).size > 1) return ['D5', 'has shifted'];
  for (let ms = Math.min(...times), lastMs = Math.max(...times); ms < lastMs; ms += periodMs) {
    if (!arrivals.some(({ dueMs, seenMs }) => dueMs <= ms && ms <= seenMs)) return ['D5', `has no record for ${ms}`];
  }
  return undefined;
}
