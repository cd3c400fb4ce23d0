import { clipped } from './clipped.ts';
import type { ConditionsOptions } from './conditions.ts';
import type { Logger } from './logger.ts';

/** The values are logged as JSON. */
type Fields = Readonly<Record<string, unknown>>;

interface Caller {
  readonly principal: string;
  readonly host: string;
  readonly listener: string;
}

interface AuditFile {
  append(buffers: readonly Uint8Array[]): unknown;
  close(): Promise<void>;
}

type Timer = { cancel(): void };

export interface AuditLogOptions {
  /** The file to which lines are appended. It may be rotated at any time. */
  readonly path: string;
  readonly disk: { openNow(path: string, options: { readonly create: true }): AuditFile };
  readonly clock: { wallMs(): number };
  readonly timers: ConditionsOptions['timers'];
  /** Receives an error when the file cannot be written. */
  readonly logger: Logger;
}

interface Counted {
  readonly fields: Fields;
  /** The number of occurrences since the last line was written. */
  times: number;
}

/** Lines are buffered for this long, so that requests do not wait for the disk. */
const writeDelayMs = 200;
const minuteMs = 60_000;
/** Limit for the lines buffered while the disk is full. Further lines are dropped and counted. */
const waitingCharactersMax = 1_048_576;
/** The maximum number of distinct denials that are counted separately. Further denials share one counter. */
const countersMax = 1_000;

/**
 * Records denied requests and changes, with their callers, as JSON lines. Identical denials are aggregated: the first
 * is logged immediately, and repetitions are logged once a minute. A failed write only delays the lines.
 */
export class AuditLog {
  /** Receives every change that is logged. */
  onChange: ((caller: Caller, action: string, change: Fields) => void) | undefined;
  readonly #options: AuditLogOptions;
  readonly #counters = new Map<string, Counted>();
  #lines: string[] = [];
  #waitingCharacters = 0;
  #lostLines = 0;
  #hasFailed = false;
  #writeTimer: Timer | undefined;
  #minuteTimer: Timer | undefined;
  #isClosed = false;

  constructor(options: AuditLogOptions) {
    this.#options = options;
  }

  /** Records that the client of a connection failed to authenticate. */
  connectionRefused(client: { readonly host: string; readonly listener: string; readonly reason: string }): void {
    this.#count({ event: 'connection-refused', ...client, reason: clipped(client.reason) });
  }

  /** `needs` describes the missing permission, such as "Read on Topic 'orders'". */
  denied(caller: Caller, needs: string, hint?: string): void {
    this.#count({ event: 'denied', ...whoOf(caller), needs: clipped(needs), hint });
  }

  /** Repeated reads are aggregated like denials. They use at most half of the counters, and are never left unnamed. */
  read(caller: Caller, action: string): void {
    const fields = { event: 'read', ...whoOf(caller), action };
    if (this.#counters.size < countersMax / 2 || this.#counters.has(JSON.stringify(fields))) this.#count(fields);
    else this.#add({ ...fields, times: 1 });
  }

  changed(caller: Caller, action: string, change: Fields): void {
    this.#add({ event: 'changed', ...whoOf(caller), action, ...change });
    this.onChange?.(caller, action, change);
  }

  close(): void {
    this.#isClosed = true;
    this.#minuteTimer?.cancel();
    this.#addCounts();
    this.#write();
  }

  #count(fields: Fields): void {
    const hasRoom = this.#counters.size < countersMax;
    const counted = hasRoom ? fields : { event: fields.event, others: true };
    const key = JSON.stringify(counted);
    const found = this.#counters.get(JSON.stringify(fields)) ?? this.#counters.get(key);
    if (found !== undefined) found.times++;
    else {
      this.#counters.set(key, { fields: counted, times: 0 });
      this.#add({ ...counted, times: 1 });
    }
    if (!this.#isClosed) this.#minuteTimer ??= this.#options.timers.after(minuteMs, () => this.#endMinute());
  }

  #endMinute(): void {
    this.#addCounts();
    this.#minuteTimer =
      this.#counters.size === 0 ? undefined : this.#options.timers.after(minuteMs, () => this.#endMinute());
  }

  /** Logs the counts of repeated denials and discards the denials that did not recur. */
  #addCounts(): void {
    for (const [key, { fields, times }] of this.#counters) {
      if (times === 0) this.#counters.delete(key);
      else {
        this.#add({ ...fields, times });
        this.#counters.set(key, { fields, times: 0 });
      }
    }
  }

  #add(fields: Fields): void {
    const line = lineOf({ time: new Date(this.#options.clock.wallMs()).toISOString(), ...fields });
    // One request can make more changes than the buffer holds.
    if (this.#waitingCharacters > waitingCharactersMax / 2 && !this.#hasFailed) this.#write();
    if (this.#waitingCharacters + line.length > waitingCharactersMax) this.#lostLines++;
    else {
      this.#lines.push(line);
      this.#waitingCharacters += line.length;
    }
    if (!this.#isClosed) this.#writeTimer ??= this.#options.timers.after(writeDelayMs, () => this.#write());
  }

  #write(): void {
    this.#writeTimer?.cancel();
    this.#writeTimer = undefined;
    if (this.#lines.length === 0) return;
    const lost = this.#lostLines === 0 ? '' : lineOf({ event: 'lines-lost', times: this.#lostLines });
    try {
      this.#append(this.#lines.join('') + lost);
    } catch (error) {
      if (!this.#hasFailed) this.#options.logger.error({ err: error }, 'cannot write the audit log; trying again');
      this.#hasFailed = true;
      if (!this.#isClosed) this.#writeTimer = this.#options.timers.after(minuteMs / 60, () => this.#write());
      return;
    }
    this.#lines = [];
    this.#waitingCharacters = 0;
    this.#lostLines = 0;
    this.#hasFailed = false;
  }

  #append(text: string): void {
    const file = this.#options.disk.openNow(this.#options.path, { create: true });
    try {
      file.append([Buffer.from(text)]);
    } finally {
      file.close().catch(() => {});
    }
  }
}

function whoOf({ principal, host, listener }: Caller): Fields {
  return { principal, host, listener };
}

/** Characters that JSON allows, but that control terminals or change the order of text. */
const unsafe = /[\x7f-\x9f\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

function lineOf(fields: Fields): string {
  const text = JSON.stringify(fields, (_, value: unknown) => (typeof value === 'string' ? clipped(value) : value));
  return `${text.replace(unsafe, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`)}\n`;
}
