import type { ClientQuota } from '../../metadata/client-quota.ts';
import type { Principal } from '../principal.ts';
import { FadingSum } from './fading-sum.ts';
import { type FoundQuota, QuotaRules } from './quota-rules.ts';
import { type Allowance, TokenBucket } from './token-bucket.ts';

/** The attributes of a client that quotas match. */
export interface QuotaClient {
  readonly principal: Principal;
  /** Chosen by the client and not verified. Empty if the client sends none. */
  readonly clientId: string;
}

export interface LedgerOptions {
  /** Kafka's name of the quota: `producer_byte_rate`. */
  readonly kind: string;
  /** The current quotas of the cluster. A change replaces the map. */
  readonly quotas: () => ReadonlyMap<string, ClientQuota>;
  readonly nowMs: () => number;
  /** The burst that an idle client may use, in milliseconds of its rate. */
  readonly windowMs: number;
  /** The maximum time for which a client is throttled. */
  readonly waitMsMax: number;
  /** The amount per second that a quota value of 1 allows. Defaults to 1. */
  readonly unit?: number;
}

/** The maximum number of accounts. Clients choose their ids, and could otherwise exhaust the memory. */
export const accountsMax = 10_000;
/** Longer names also use the shared account. No quota can name them. */
const nameLengthMax = 1_024;
/** The names of all accounts together. */
const namesLengthMax = 100 * accountsMax;
/** The minimum interval at which a full ledger searches for idle accounts to remove. */
const sweepIntervalMs = 1_000;

/** The account of a user, a client id or both, with its metrics. */
export interface LedgerEntry {
  readonly user: string;
  readonly clientId: string;
  readonly account: TokenBucket;
  allowance: Allowance;
  readonly used: FadingSum;
  readonly waitedMs: FadingSum;
  readonly waits: FadingSum;
}

/**
 * Tracks the usage of one quota type on this broker. Idle accounts are removed. When the ledger is full, further
 * clients share one account, so a client gains nothing by continually changing its id.
 */
export class QuotaLedger {
  readonly #options: LedgerOptions;
  readonly #entries = new Map<string, LedgerEntry>();
  #source: ReadonlyMap<string, ClientQuota> | undefined;
  #rules = new QuotaRules([], '');
  #sweptMs = 0;
  #namesLength = 0;

  constructor(options: LedgerOptions) {
    this.#options = options;
  }

  get kind(): string {
    return this.#options.kind;
  }

  get entries(): Iterable<LedgerEntry> {
    return this.#entries.values();
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Whether any client has a quota of this kind. */
  get isActive(): boolean {
    const quotas = this.#options.quotas();
    if (quotas !== this.#source) {
      this.#source = quotas;
      this.#rules = new QuotaRules(quotas.values(), this.#options.kind);
      if (this.#rules.isEmpty) for (const key of this.#entries.keys()) this.#remove(key);
    }
    return !this.#rules.isEmpty;
  }

  /** Records a client's usage and returns its throttle time, which is 0 within the quota. */
  use(client: QuotaClient, amount: number): number {
    const entry = this.#entryOf(client);
    if (entry === undefined) return 0;
    const nowMs = this.#options.nowMs();
    const { account, allowance } = entry;
    account.use(amount, allowance, nowMs);
    account.limitDebt(this.#options.waitMsMax, allowance);
    entry.used.add(amount, allowance.windowMs, nowMs);
    return this.#waitMs(entry, nowMs);
  }

  /** How long a client has to wait before it may use more; 0 within its quota. */
  waitMs(client: QuotaClient): number {
    const entry = this.#entryOf(client);
    return entry === undefined ? 0 : this.#waitMs(entry, this.#options.nowMs());
  }

  /** The capacity of a client's window. A single request for more always exceeds the quota. */
  windowOf(client: QuotaClient): number {
    return this.allowedIn(this.#options.windowMs, client);
  }

  /** The amount that a client's quota allows in `ms`. */
  allowedIn(ms: number, client: QuotaClient): number {
    const allowance = this.#entryOf(client)?.allowance;
    return allowance === undefined ? Number.POSITIVE_INFINITY : Math.ceil((allowance.perSecond * ms) / 1_000);
  }

  /** The mean rate per second over approximately the last window. */
  rateOf({ used, allowance: { windowMs } }: LedgerEntry): number {
    return used.at(windowMs, this.#options.nowMs()) / (windowMs / 1_000);
  }

  /** The mean throttle time of the requests that exceeded the quota, or 0 if there were none recently. */
  throttleMsOf({ waitedMs, waits, allowance: { windowMs } }: LedgerEntry): number {
    const nowMs = this.#options.nowMs();
    const count = waits.at(windowMs, nowMs);
    return count < 0.01 ? 0 : waitedMs.at(windowMs, nowMs) / count;
  }

  #waitMs({ account, allowance, waitedMs, waits }: LedgerEntry, nowMs: number): number {
    const waitMs = Math.ceil(account.waitMs(allowance, nowMs));
    if (waitMs > 0) {
      waitedMs.add(waitMs, allowance.windowMs, nowMs);
      waits.add(1, allowance.windowMs, nowMs);
    }
    return waitMs;
  }

  #entryOf({ principal, clientId }: QuotaClient): LedgerEntry | undefined {
    if (!this.isActive) return undefined;
    const found = this.#rules.find(principal.slice('User:'.length), clientId);
    if (found === undefined) return undefined;
    const perSecond = found.perSecond * (this.#options.unit ?? 1);
    const entry = this.#entries.get(keyOf(found)) ?? this.#open(found, perSecond);
    if (entry.allowance.perSecond !== perSecond) entry.allowance = { ...entry.allowance, perSecond };
    return entry;
  }

  #open({ user, clientId }: FoundQuota, perSecond: number): LedgerEntry {
    const nowMs = this.#options.nowMs();
    this.#forgetUnused(nowMs);
    const isRoom = !this.#isFull && user.length + clientId.length <= nameLengthMax;
    const key = isRoom ? keyOf({ user, clientId }) : others;
    const shared = isRoom ? undefined : this.#entries.get(key);
    if (shared !== undefined) return shared;
    const allowance = { perSecond, windowMs: this.#options.windowMs };
    const entry: LedgerEntry = {
      user: isRoom ? user : others,
      clientId: isRoom ? clientId : '',
      account: new TokenBucket(allowance, nowMs),
      allowance,
      used: new FadingSum(),
      waitedMs: new FadingSum(),
      waits: new FadingSum(),
    };
    this.#entries.set(key, entry);
    this.#namesLength += key.length;
    return entry;
  }

  get #isFull(): boolean {
    return this.#entries.size >= accountsMax || this.#namesLength >= namesLengthMax;
  }

  #remove(key: string): void {
    this.#entries.delete(key);
    this.#namesLength -= key.length;
  }

  #forgetUnused(nowMs: number): void {
    const isDue = this.#isFull || nowMs - this.#sweptMs >= this.#options.windowMs;
    if (!isDue || nowMs - this.#sweptMs < sweepIntervalMs) return;
    this.#sweptMs = nowMs;
    for (const [key, { account, allowance }] of this.#entries) {
      if (account.isFull(allowance, nowMs)) this.#remove(key);
    }
  }
}

/** The name and the key of the account that clients share when there are too many. */
const others = '(others)';

/** The length prefix delimits the user, because names may contain any character. */
function keyOf({ user, clientId }: Pick<FoundQuota, 'user' | 'clientId'>): string {
  return `${user.length}:${user}${clientId}`;
}
