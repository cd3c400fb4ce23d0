import type { Clock } from './clock.ts';

/** A failure has the `code` of the system's resolver. */
export type LookupResult = readonly string[] | (Error & { readonly code?: string | undefined });

/** The system's resolver. A lookup cannot be cancelled, and may end within the call. */
export type Lookup = (host: string, onResult: (result: LookupResult) => void) => void;

export const namesMax = 1_024;
/** A lookup that takes this long has probably lost a query. */
const slowMs = 1_000;
/** The age at which `resolveAhead` repeats a lookup. */
const repeatAfterMs = { known: 30_000, unknown: 2_000 } as const;
/**
 * A response that has closed connections is not questioned for this time. Otherwise, a slow resolver that returns
 * another address each time would close every connection.
 */
const trustedMs = 5_000;

/** A connection to a remembered address. */
export interface Unconfirmed {
  readonly address: string;
  isOpen(): boolean;
  close(): void;
}

export interface HostName {
  readonly host: string;
  /** The last known addresses. */
  addresses: readonly string[] | undefined;
  /** The time at which a lookup has last returned addresses. */
  resolvedMs: number;
  /** The next response confirms or closes these connections. */
  unconfirmed: Unconfirmed[];
  trustedUntilMs: number;
  /** The failure of the last lookup. */
  error: Error | undefined;
  /** The time at which the current lookup was requested; undefined if there is none. */
  requestedMs: number | undefined;
  endedMs: number;
  /** Whether the last lookup has timed out. */
  isStuck: boolean;
  /** Called when the current lookup ends. */
  readonly waiters: Set<() => void>;
}

/**
 * The last known addresses of host names, with at most one lookup for each name. Node runs only two lookups at a time.
 * Names that nobody needs yet, and names that are stuck, therefore take turns on one thread and leave the other free.
 */
export class NameCache {
  readonly #clock: Clock;
  readonly #lookup: Lookup;
  /** In the order of their last use. */
  readonly #names = new Map<string, HostName>();
  /** A name whose signal has aborted is skipped, because its lookup would keep the process alive. */
  readonly #queue = new Map<HostName, AbortSignal | undefined>();
  #isQueueBusy = false;

  constructor(clock: Clock, lookup: Lookup) {
    this.#clock = clock;
    this.#lookup = lookup;
  }

  /** Starts a lookup for a connection, unless one is running. */
  refresh(host: string): HostName {
    const name = this.#use(host);
    if (name.requestedMs !== undefined && !this.#queue.has(name)) return name;
    if (name.isStuck) this.#enqueue(name, undefined);
    else {
      this.#queue.delete(name);
      name.requestedMs = this.#clock.monotonicMs();
      this.#run(name, () => {});
    }
    return name;
  }

  resolveAhead(host: string, signal?: AbortSignal, ageMsMax = Number.POSITIVE_INFINITY): void {
    const name = this.#use(host);
    const nowMs = this.#clock.monotonicMs();
    const isKnown = name.addresses !== undefined && nowMs - name.resolvedMs <= ageMsMax;
    const pauseMs = Math.min(ageMsMax, repeatAfterMs[isKnown ? 'known' : 'unknown']);
    const isDue = name.requestedMs === undefined && nowMs - name.endedMs > pauseMs;
    if (isDue || this.#queue.get(name) !== undefined) this.#enqueue(name, signal);
  }

  #use(host: string): HostName {
    const name = this.#names.get(host) ?? {
      host,
      addresses: undefined,
      resolvedMs: Number.NEGATIVE_INFINITY,
      unconfirmed: [],
      trustedUntilMs: Number.NEGATIVE_INFINITY,
      error: undefined,
      requestedMs: undefined,
      endedMs: Number.NEGATIVE_INFINITY,
      isStuck: false,
      waiters: new Set(),
    };
    this.#names.delete(host);
    for (const oldest of this.#names.values()) {
      if (this.#names.size < namesMax) break;
      if (oldest.waiters.size > 0) continue;
      this.#names.delete(oldest.host);
      this.#queue.delete(oldest);
    }
    this.#names.set(host, name);
    return name;
  }

  #enqueue(name: HostName, signal: AbortSignal | undefined): void {
    name.requestedMs ??= this.#clock.monotonicMs();
    this.#queue.set(name, signal);
    if (!this.#isQueueBusy) this.#runNext();
  }

  #runNext(): void {
    for (const [name, signal] of this.#queue) {
      this.#queue.delete(name);
      if (signal?.aborted) {
        name.requestedMs = undefined;
        continue;
      }
      this.#isQueueBusy = true;
      this.#run(name, () => this.#runNext());
      return;
    }
    this.#isQueueBusy = false;
  }

  #run(name: HostName, onEnd: () => void): void {
    const startMs = this.#clock.monotonicMs();
    this.#lookup(name.host, (result) => {
      name.requestedMs = undefined;
      name.endedMs = this.#clock.monotonicMs();
      const isSlow = name.endedMs - startMs >= slowMs;
      // A name that has only waited for a thread, or has lost one query, must not queue behind the stuck ones.
      name.isStuck = isSlow && 'message' in result;
      name.error = 'message' in result ? result : undefined;
      if (!('message' in result)) replaceAddresses(name, result);
      // The address of a removed name may belong to another host now. Some resolvers give a timeout the same code.
      else if (result.code === 'ENOTFOUND' && !isSlow) replaceAddresses(name, undefined);
      for (const waiter of [...name.waiters]) waiter();
      onEnd();
    });
  }
}

function replaceAddresses(name: HostName, addresses: readonly string[] | undefined): void {
  name.addresses = addresses;
  if (addresses !== undefined) name.resolvedMs = name.endedMs;
  for (const connection of name.unconfirmed.splice(0)) {
    if (addresses?.includes(connection.address) || !connection.isOpen()) continue;
    name.trustedUntilMs = name.endedMs + trustedMs;
    connection.close();
  }
}
