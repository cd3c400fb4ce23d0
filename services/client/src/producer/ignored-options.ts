import type { ClientLogger } from '../logger.ts';
import { isObject } from '../usage.ts';

/** The names with which job queues delay, repeat or replace a job. */
const schedulingName = /^(delay.*|at|runAt|startAfter|due.*|repeat.*|every.*|cron|schedule.*|jobId)$/i;
/** An application that passes its data as options may have any number of names. */
const namesMax = 100;

/** Warns once of each name that `send` ignores. An error would break the programs that pass such names today. */
export class IgnoredOptions {
  readonly #logger: ClientLogger;
  readonly #warned = new Set<string>();

  constructor(logger: ClientLogger) {
    this.#logger = logger;
  }

  checkOptions(options: unknown): void {
    if (!isObject(options)) return;
    for (const name of Object.keys(options)) {
      if (name !== 'signal' && name !== 'timeoutMs' && options[name] !== undefined) this.#warn('option', name);
    }
  }

  /** Programs share one object of options among calls, and other libraries take 0 for no limit. */
  usableTimeout(timeoutMs: unknown): number | undefined {
    if (typeof timeoutMs === 'number' && timeoutMs > 0) return timeoutMs;
    if (timeoutMs === undefined || timeoutMs === null || this.#warned.has('timeoutMs')) return undefined;
    this.#warned.add('timeoutMs');
    const value = typeof timeoutMs === 'number' ? timeoutMs : `type ${typeof timeoutMs}`;
    const fix = 'pass a positive number to wait for less than delivery.timeout.ms';
    this.#logger.warn({}, `send ignores a timeoutMs of ${value}; ${fix}`);
    return undefined;
  }

  usableSignal(signal: AbortSignal | undefined): AbortSignal | undefined {
    if (signal === undefined || signal === null) return undefined;
    if (typeof signal.addEventListener === 'function' || signal.aborted) return signal;
    if (this.#warned.has('signal')) return undefined;
    this.#warned.add('signal');
    this.#logger.warn({}, "send ignores a 'signal' that is not an AbortSignal; pass the signal of an AbortController");
    return undefined;
  }

  /** Other additional fields are harmless and common, as in `{ ...consumed, topic }`. */
  checkRecord(record: object): void {
    // Reading a few fixed names costs far less than listing the fields of every record.
    const { delay, delayMs, at, repeat, cron, jobId } = record as Readonly<Record<string, unknown>>;
    if ((delay ?? delayMs ?? at ?? repeat ?? cron ?? jobId) === undefined) return;
    for (const name of Object.keys(record)) if (schedulingName.test(name)) this.#warn('record field', name);
  }

  #warn(kind: string, name: string): void {
    if (this.#warned.has(name) || this.#warned.size >= namesMax) return;
    this.#warned.add(name);
    const fix = schedulingName.test(name)
      ? 'the record is sent now; to send it later, repeatedly or with an id, use producer.schedule(record, { delayMs })'
      : "its options are 'timeoutMs' and 'signal'";
    this.#logger.warn({}, `send ignores the unknown ${kind} '${name}'; ${fix}`);
  }
}
