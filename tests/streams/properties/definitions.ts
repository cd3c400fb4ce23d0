// What the manual says that each operator computes, from whole lists of records. There is no store, cache or expiry.
import {
  type Case,
  delays,
  functions,
  type Input,
  isPunctual,
  type JoinType,
  operatorsOf,
  type Plan,
  typeOf,
  type Windows,
} from './plan.ts';

/** `index` is the position of the record in the input. */
interface Event {
  readonly index: number;
  readonly key: string;
  readonly value: string;
  readonly time: number;
}

interface Window {
  readonly key: string;
  readonly start: number;
  readonly end: number;
  readonly events: readonly Event[];
}

/** The names of rows are `a` or `a[0,10]`. */
type Rows = Map<string, string>;

const { added, groupOf, joined, mapped, passes, rekeyed, weightOf } = functions;

/** False if the results also depend on the order of intermediate updates, or on a record that is late for only some. */
export function hasDefinition(given: Case): boolean {
  const punctual = isPunctual(given);
  return operatorsOf(given.plan).every((plan) => {
    if (plan.op === 'toStream') return false;
    if (plan.op === 'lookup') return !operatorsOf(plan).some(delays);
    if (punctual) return true;
    if (plan.op === 'suppress')
      return plan.after !== undefined || operatorsOf(plan).every(({ op }) => op !== 'joinTables');
    if (plan.op !== 'aggregate' || plan.windows === undefined) return true;
    return plan.of.length === 1 && plan.windows.kind !== 'sliding';
  });
}

/** Returns the records of a stream, or the rows of a table. */
export function resultsByDefinition({ plan, inputs }: Case): string[] {
  if (typeOf(plan) !== 'stream') return Array.from(rowsOf(plan, inputs), ([name, value]) => `${name}=${value}`);
  return eventsOf(plan, inputs).map(({ key, value, time }) => `${key}=${value}@${time}`);
}

function eventsOf(plan: Plan, inputs: readonly Input[]): Event[] {
  const parent = (index: number): Event[] => eventsOf(plan.of[index]!, inputs);
  switch (plan.op) {
    case 'stream':
      return inputs.flatMap(({ topic, key, value, time }, index) =>
        topic === plan.topic ? { index, key, value: value as string, time } : [],
      );
    case 'rekey':
      return parent(0).map((event) => ({ ...event, key: rekeyed(event.key) }));
    case 'merge':
      return merged(plan.of, inputs);
    case 'joinStreams':
      return joinedStreams(plan, parent(0), parent(1));
    case 'lookup':
      return parent(0).flatMap((event) => {
        const row = rowsOf(plan.of[1]!, inputs.slice(0, event.index)).get(event.key) ?? null;
        return row === null && plan.type === 'join' ? [] : { ...event, value: joined(event.value, row) };
      });
    default:
      throw new TypeError(`the stream ${plan.op} has no definition`);
  }
}

function merged(plans: readonly Plan[], inputs: readonly Input[]): Event[] {
  return plans.flatMap((plan) => eventsOf(plan, inputs)).sort((a, b) => a.index - b.index);
}

/** The highest timestamp when the input has reached an index. */
function streamTime(events: readonly Event[], index = Number.POSITIVE_INFINITY): number {
  return events.reduce((latest, event) => (event.index <= index ? Math.max(latest, event.time) : latest), -1);
}

function joinedStreams({ type, windows }: Plan & { op: 'joinStreams' }, lefts: Event[], rights: Event[]): Event[] {
  const { before, after, grace } = windows;
  const pairs = lefts.flatMap((left) =>
    rights.flatMap((right) => {
      if (left.key !== right.key || right.time < left.time - before || right.time > left.time + after) return [];
      // In a join of a stream with itself, a record reaches the left side first.
      const [earlier, side, { index }] = left.index <= right.index ? [left, lefts, right] : [right, rights, left];
      // This excludes a pair only if its second record arrives after its own window has closed.
      return streamTime(side, index) - earlier.time > before + after + grace ? [] : { left, right, earlier, index };
    }),
  );
  const all = [...lefts, ...rights];
  const unmatched = (side: 'left' | 'right', reach: number): Event[] =>
    (side === 'left' ? lefts : rights).filter((event) => {
      const isClosed = (index?: number): boolean => streamTime(all, index) > event.time + reach + grace;
      const matches = pairs.filter((pair) => pair[side] === event);
      return isClosed() && matches.every(({ earlier, index }) => earlier === event && isClosed(index));
    });
  return [
    ...pairs.map(({ left, right }) => ({
      ...left,
      value: joined(left.value, right.value),
      time: Math.max(left.time, right.time),
    })),
    ...(type === 'join' ? [] : unmatched('left', after)).map((one) => ({ ...one, value: joined(one.value, null) })),
    ...(type === 'outerJoin' ? unmatched('right', before) : []).map((one) => ({
      ...one,
      value: joined(null, one.value),
    })),
  ];
}

function rowsOf(plan: Plan, inputs: readonly Input[]): Rows {
  const parent = (index = 0): Rows => rowsOf(plan.of[index]!, inputs);
  const filtered = (): Rows => changed(parent(), (value, key) => (passes(key, value) ? value : null));
  switch (plan.op) {
    case 'table': {
      const own = inputs.filter(({ topic }) => topic === plan.topic);
      return changed(new Map(own.map(({ key, value }) => [key, value])), (value) => value);
    }
    case 'aggregate':
      return aggregated(plan, merged(plan.of, inputs));
    case 'filter':
      return filtered();
    case 'mapValues':
      return changed(parent(), mapped);
    case 'joinTables':
      return joinedTables(plan.type, parent(0), parent(1));
    case 'joinViews':
      return joinedTables(plan.type, changed(parent(), mapped), filtered());
    case 'joinByForeignKey': {
      const right = parent(1);
      return changed(parent(0), (value, key) => joinedRow(plan.type, value, right.get(groupOf(key, value))));
    }
    case 'suppress':
      // Other suppressions are compared only after their buffers were emptied.
      return suppressesAggregate(plan) ? rowsOf({ ...plan.of[0], isFinal: true } as Plan, inputs) : parent();
    case 'regroup': {
      const groups = Map.groupBy(parent(), ([name, value]) => groupOf(name.charAt(0), value));
      return changed(groups, (rows) => String(rows.reduce((sum, [, value]) => sum + weightOf(value), 0)));
    }
    default:
      throw new TypeError(`the table ${plan.op} has no definition`);
  }
}

/** Whether a suppression sees every record of its windows, and so emits each result exactly when its window closes. */
export function suppressesAggregate({ after, of: [parent] }: Plan & { op: 'suppress' }): boolean {
  return after === undefined && parent?.op === 'aggregate' && parent.isFinal !== true;
}

function changed<T>(rows: Map<string, T>, change: (value: T, key: string) => string | null): Rows {
  const all = Array.from(rows, ([name, value]) => [name, change(value, name.charAt(0))] as const);
  return new Map(all.filter(([, value]) => value !== null)) as Rows;
}

function joinedTables(type: JoinType, left: Rows, right: Rows): Rows {
  const names = new Map([...left.keys(), ...right.keys()].map((name) => [name, name]));
  return changed(names, (name) => joinedRow(type, left.get(name), right.get(name)));
}

function joinedRow(type: JoinType, left: string | undefined, right: string | undefined): string | null {
  const isMissing = (left === undefined && type !== 'outerJoin') || (right === undefined && type === 'join');
  return isMissing ? null : joined(left ?? null, right ?? null);
}

function aggregated({ windows, isFinal }: Plan & { op: 'aggregate' }, events: readonly Event[]): Rows {
  const aggregateOf = (some: readonly Event[]): string => some.reduce((all, { value }) => added(all, value), '');
  const byKey = Map.groupBy(events, ({ key }) => key);
  if (windows === undefined) return changed(byKey, aggregateOf);
  const isOpen = (end: number, index?: number): boolean =>
    streamTime(events, index) <= lastTimestampOf(windows, end) + windows.grace;
  const rows = [...byKey.values()]
    .flatMap((own) =>
      windows.kind === 'session' ? sessionsOf(windows.gap, own, isOpen) : windowsOf(windows, own, isOpen),
    )
    .filter((window) => window.events.length > 0 && !(isFinal && isOpen(window.end)));
  return new Map(rows.map((one) => [`${one.key}[${one.start},${one.end}]`, aggregateOf(one.events)]));
}

type IsOpen = (end: number, index: number) => boolean;

/** The highest timestamp of a record that belongs to a window. */
function lastTimestampOf(windows: Windows, end: number): number {
  if (windows.kind === 'session') return end + windows.gap;
  return windows.kind === 'time' ? end - 1 : end;
}

function windowsOf(windows: Windows & { kind: 'time' | 'sliding' }, events: Event[], isOpen: IsOpen): Window[] {
  const size = windows.kind === 'time' ? windows.size : windows.difference;
  const starts = events.flatMap(({ time }) => {
    if (windows.kind === 'sliding') return [Math.max(0, time - size), time + 1];
    const { advance } = windows;
    return Array.from({ length: Math.ceil(size / advance) }, (_, i) => time - (time % advance) - i * advance);
  });
  return Array.from(new Set(starts.filter((start) => start >= 0)), (start) => {
    const end = start + size;
    const within = events.filter(({ time }) => start <= time && time <= lastTimestampOf(windows, end));
    return { key: events[0]!.key, start, end, events: within.filter(({ index }) => isOpen(end, index)) };
  });
}

function sessionsOf(gap: number, events: readonly Event[], isOpen: IsOpen): Window[] {
  let sessions: Window[] = [];
  for (const event of events) {
    const { key, time, index } = event;
    const near = sessions.filter(({ start, end }) => start - gap <= time && time <= end + gap && isOpen(end, index));
    const members = [event, ...near.flatMap((session) => session.events)];
    const times = members.map((member) => member.time);
    const session = { key, start: Math.min(...times), end: Math.max(...times), events: members };
    if (isOpen(session.end, index)) sessions = [...sessions.filter((one) => !near.includes(one)), session];
  }
  return sessions;
}
