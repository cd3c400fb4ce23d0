import type { Client } from '@naru/client';
import { HttpError } from '@naru/http';
import { sleep } from '@naru/runtime';
import type { LetterView } from '../api/groups.ts';
import { type RecordPage, type RecordView, type WrittenRecord, wholeBytesMax } from '../api/records.ts';
import type { ApiRequest } from '../api-route.ts';
import { topicNamed } from '../cluster/topics.ts';
import type { Registry } from '../formats/registry.ts';
import { Budget } from './budget.ts';
import { listedBytes } from './content.ts';
import { type Cursor, type Direction, formatCursor, parseCursor } from './cursor.ts';
import { type Extent, extentsOf, lookUp } from './extents.ts';
import { LetterSearch } from './letters.ts';
import { type ScanResult, type ScanStart, scan } from './merged-scan.ts';
import type { LogRecord } from './message.ts';
import { Selection } from './selection.ts';

/** The time limits of one request. A search continues in the next request, which lets the page show its progress. */
const limitMs = { page: 3_000, progress: 500, tail: 10_000 };
const tailPollMs = 250;
const recordsMax = 500;
/** The maximum number of partitions that are read together. */
const partitionsMax = 500;
/** Further scans wait, so that the memory of all users' scans is bounded. */
const scansMax = 3;

interface Plan<Match> {
  readonly direction: Direction;
  readonly limit: number;
  readonly timeMs: number;
  select(record: LogRecord, budget: Budget): Match | undefined | Promise<Match | undefined>;
}

type Scanned<Match> = ScanResult<Match> & Pick<Budget, 'scanned' | 'scannedBytes'>;

/** Reads records for the message browser. */
export class RecordBrowser {
  readonly #registry: Registry;
  readonly #fetchers = new WeakMap<Client, ReturnType<Client['batchFetcher']>>();
  readonly #waiting: (() => void)[] = [];
  #scans = 0;

  constructor(registry: Registry) {
    this.#registry = registry;
  }

  /**
   * Returns records from the requested partitions in timestamp order. `from` is newest, oldest, offset or time, and
   * `after` continues from an earlier response.
   */
  async page(request: ApiRequest): Promise<RecordPage> {
    const { query } = request;
    const selection = new Selection(request, this.#registry, listedBytes);
    const limit = query.count('limit', { default: 50, min: 1, max: recordsMax });
    const timeMs = query.flag('progress') && selection.filter ? limitMs.progress : limitMs.page;
    const { readable, offline } = byLeader(request, partitionsOf(request));
    const extents = await visibleExtents(request, readable, selection);
    const { direction, offsets } = await startOf(request, extents);
    const starts = extents.flatMap((extent) => {
      const offset = offsets.get(extent.partition);
      return offset === undefined ? [] : [{ ...extent, offset }];
    });
    const select = selection.select.bind(selection);
    const { offsets: reached, ...result } = await this.#scan(request, starts, { direction, limit, timeMs, select });
    return {
      ...result,
      // A partition that has lost its leader keeps its place in the cursor.
      next: result.remaining === 0 ? null : formatCursor({ direction, offsets: new Map([...offsets, ...reached]) }),
      tail: tailOf(new Map(), extents),
      isPartial: result.remaining > 0 && result.records.length < limit,
      offline,
      undecoded: selection.undecoded,
      openTransactions: extents.flatMap(({ open }) => open),
    };
  }

  /** Waits for records after the cursor. If there are too many, it returns the newest ones and sets `isPartial`. */
  async tail(request: ApiRequest): Promise<RecordPage> {
    const { view, access, topic, query, signal } = request;
    const selection = new Selection(request, this.#registry, listedBytes);
    const { offsets } = parseCursor(query.needed('after'), topicNamed(view, topic).partitions.length);
    const limit = query.count('limit', { default: recordsMax, min: 1, max: recordsMax });
    const { readable, offline } = byLeader(request, [...offsets.keys()]);
    const isolation = selection.includesUncommitted ? 'read_uncommitted' : 'read_committed';
    const { clock, timers } = view.runtime;
    for (const endMs = clock.monotonicMs() + limitMs.tail; clock.monotonicMs() < endMs; ) {
      const ends = await lookUp(access.admin, topic, readable, 'latest', isolation);
      if (readable.some((partition) => ends.get(partition) !== offsets.get(partition))) break;
      await sleep(timers, tailPollMs, signal);
    }
    const extents = await visibleExtents(request, readable, selection);
    const starts = extents.map((extent) => {
      const firstOffset = Math.max(extent.firstOffset, offsets.get(extent.partition) ?? 0);
      return { ...extent, firstOffset, offset: extent.endOffset };
    });
    const timeMs = selection.filter ? limitMs.progress : limitMs.page;
    const plan = { direction: 'older', limit, timeMs, select: selection.select.bind(selection) } as const;
    const { records, scanned, scannedBytes, remaining } = await this.#scan(request, starts, plan);
    const tail = tailOf(offsets, extents);
    return {
      ...{ records: records.toReversed(), scanned, scannedBytes, remaining: 0, next: tail, tail },
      isPartial: remaining > 0,
      offline,
      undecoded: selection.undecoded,
      openTransactions: extents.flatMap(({ open }) => open),
    };
  }

  /** Returns one record, by default in full. */
  whole(request: ApiRequest): Promise<RecordView> {
    const selection = new Selection(request, this.#registry, wholeBytesMax);
    return this.#find(request, selection.select.bind(selection));
  }

  /** Returns the dead letters of some jobs, as far as they are found in time. */
  async letters(request: ApiRequest): Promise<LetterView[]> {
    const { view, access, topic, query } = request;
    const search = new LetterSearch(query.needed('group'), query.needed('jobs'));
    const { readable } = byLeader(request, partitionsOf(request));
    const extents = await extentsOf(access.admin, topic, readable);
    const endMs = view.runtime.clock.monotonicMs() + limitMs.page;
    for (const period of search.periods()) {
      const timeMs = endMs - view.runtime.clock.monotonicMs();
      if (timeMs <= 0) break;
      const [from, to] = await Promise.all(
        period.map((timestamp) => lookUp(access.admin, topic, readable, { timestamp })),
      );
      const starts = extents.map((extent) => {
        const { partition, endOffset } = extent;
        return { ...extent, offset: from?.get(partition) ?? endOffset, endOffset: to?.get(partition) ?? endOffset };
      });
      await this.#scan(request, starts, { direction: 'newer', limit: 1, timeMs, select: (one) => search.visit(one) });
    }
    return search.letters;
  }

  /** Writes a copy of a record to the end of its partition, byte for byte. */
  async resend(request: ApiRequest): Promise<WrittenRecord> {
    const { user, access, topic } = request;
    user.require('read', 'topic', topic);
    const copy = (bytes: Buffer | null): Buffer | null => bytes && Buffer.from(bytes);
    const { partition, offset, key, value, headers, error } = await this.#find(request, (record) => ({
      ...record,
      key: copy(record.key),
      value: copy(record.value),
      headers: record.headers.map(([name, bytes]) => [name, copy(bytes)] as const),
    }));
    if (error !== undefined) throw new HttpError(422, error);
    const sent = await access.producer.send({ topic, partition, key, value, headers });
    request.audit({ partition, offset: Number(sent.offset), copyOf: offset });
    return { partition, offset: Number(sent.offset) };
  }

  async #find<Match extends RecordView | LogRecord>(
    request: ApiRequest,
    select: Plan<Match>['select'],
  ): Promise<Match> {
    const { view, access, topic, query } = request;
    const { length } = topicNamed(view, topic).partitions;
    const partition = query.count('partition', { default: 0, max: Math.max(0, length - 1) });
    const offset = query.count('offset', { default: 0, max: Number.MAX_SAFE_INTEGER - 1 });
    const starts = (await extentsOf(access.admin, topic, [partition])).map((extent) => {
      return { ...extent, offset, endOffset: Math.min(extent.endOffset, offset + 1) };
    });
    const { records } = await this.#scan(request, starts, {
      direction: 'newer',
      limit: 1,
      timeMs: limitMs.page,
      select,
    });
    if (records[0] !== undefined) return records[0];
    throw new HttpError(404, `${topic}-${partition} has no record at offset ${offset}: it may have been deleted`);
  }

  async #scan<Match extends RecordView | LogRecord>(
    { view, access, topic, signal }: ApiRequest,
    starts: readonly ScanStart[],
    plan: Plan<Match>,
  ): Promise<Scanned<Match>> {
    try {
      if (++this.#scans > scansMax) await new Promise<void>((resolve) => this.#waiting.push(resolve));
      signal.throwIfAborted();
      const { client } = access;
      const fetcher = this.#fetchers.get(client) ?? client.batchFetcher();
      this.#fetchers.set(client, fetcher);
      const budget = new Budget(view.runtime, plan.timeMs, signal);
      const result = await scan<Match>(starts, {
        ...plan,
        budget,
        fetch: (place, use) => fetcher.read({ ...place, topic }, use),
        select: (record) => plan.select(record, budget),
      });
      return { ...result, scanned: budget.scanned, scannedBytes: budget.scannedBytes };
    } finally {
      this.#scans--;
      this.#waiting.shift()?.();
    }
  }
}

async function visibleExtents(
  { access, topic }: ApiRequest,
  partitions: number[],
  selection: Selection,
): Promise<Extent[]> {
  const extents = await extentsOf(access.admin, topic, partitions);
  return selection.includesUncommitted ? extents : extents.map((one) => ({ ...one, endOffset: one.stableOffset }));
}

function tailOf(earlier: Cursor['offsets'], extents: readonly Extent[]): string {
  const ends = extents.map(({ partition, endOffset }) => [partition, endOffset] as const);
  return formatCursor({ direction: 'newer', offsets: new Map([...earlier, ...ends]) });
}

function partitionsOf({ view, topic, query }: ApiRequest): number[] {
  const { partitions } = topicNamed(view, topic);
  if (query.text('partition') === '') return [...partitions.keys()];
  return [query.count('partition', { default: 0, max: Math.max(0, partitions.length - 1) })];
}

function byLeader({ view, topic }: ApiRequest, asked: readonly number[]): Record<'readable' | 'offline', number[]> {
  if (asked.length > partitionsMax) {
    throw new HttpError(400, `${topic} has ${asked.length} partitions: choose one of them to see its records`);
  }
  const { partitions } = topicNamed(view, topic);
  const isReadable = (partition: number): boolean => (partitions[partition]?.state?.leader ?? -1) >= 0;
  return { readable: asked.filter(isReadable), offline: asked.filter((partition) => !isReadable(partition)) };
}

async function startOf({ view, access, topic, query }: ApiRequest, extents: readonly Extent[]): Promise<Cursor> {
  const after = query.text('after');
  if (after !== '') return parseCursor(after, topicNamed(view, topic).partitions.length);
  const at = (direction: Direction, offsetOf: (extent: Extent) => number): Cursor => {
    return { direction, offsets: new Map(extents.map((extent) => [extent.partition, offsetOf(extent)])) };
  };
  switch (query.oneOf('from', ['newest', 'oldest', 'offset', 'time'])) {
    case 'newest':
      return at('older', ({ endOffset }) => endOffset);
    case 'oldest':
      return at('newer', ({ firstOffset }) => firstOffset);
    case 'offset': {
      const offset = query.count('offset', { default: 0, max: Number.MAX_SAFE_INTEGER });
      return at('newer', () => offset);
    }
    case 'time': {
      const timestamp = query.count('time', { default: 0, max: Number.MAX_SAFE_INTEGER });
      const partitions = extents.map(({ partition }) => partition);
      const found = await lookUp(access.admin, topic, partitions, { timestamp });
      return at('newer', ({ partition, endOffset }) => found.get(partition) ?? endOffset);
    }
  }
}
