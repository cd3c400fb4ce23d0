import { EventEmitter, once } from 'node:events';
import { HttpError } from '@naru/http';
import type { TaskClock } from '../../api/connector.ts';
import type { SourceRecord } from '../../api/record.ts';

/** What has become of the records of a request. Transforms and `errors.tolerance` can skip records. */
export interface Receipt {
  written: number;
  skipped: number;
}

/** The bounded queue between the requests of a webhook and its task. */
export class Inbox {
  readonly #requestsMax: number;
  readonly #timeoutMs: number;
  readonly #clock: TaskClock;
  readonly #queued = new Set<readonly SourceRecord[]>();
  readonly #events = new EventEmitter();
  #requests = 0;

  constructor(requestsMax: number, timeoutMs: number, clock: TaskClock) {
    this.#clock = clock;
    this.#requestsMax = requestsMax;
    this.#timeoutMs = timeoutMs;
  }

  /** Reads a request if there is room for it, and resolves when its records are acknowledged. Fails with status 503. */
  async deliver(read: () => Promise<readonly SourceRecord[]>): Promise<Receipt> {
    if (this.#requests === this.#requestsMax) throw unavailable('too many requests are in progress');
    this.#requests++;
    try {
      return await this.#enqueue(await read());
    } finally {
      this.#requests--;
    }
  }

  /** Waits for records, and returns all that are queued. */
  async take(signal: AbortSignal): Promise<SourceRecord[]> {
    if (this.#queued.size === 0) await once(this.#events, 'queued', { signal });
    const records = [...this.#queued].flat();
    this.#queued.clear();
    return records;
  }

  #enqueue(records: readonly SourceRecord[]): Promise<Receipt> {
    const receipt = { written: 0, skipped: 0 };
    if (records.length === 0) return Promise.resolve(receipt);
    return new Promise((resolve, reject) => {
      const timer = this.#clock.after(this.#timeoutMs, () => {
        this.#queued.delete(batch);
        reject(unavailable('the records were not acknowledged in time'));
      });
      const onWritten: SourceRecord['onWritten'] = (written) => {
        receipt[written === undefined ? 'skipped' : 'written']++;
        if (receipt.written + receipt.skipped < records.length) return;
        timer.cancel();
        resolve(receipt);
      };
      const batch = records.map((record) => ({ ...record, onWritten }));
      this.#queued.add(batch);
      this.#events.emit('queued');
    });
  }
}

function unavailable(reason: string): HttpError {
  return new HttpError(503, `${reason}: send the request again`, { 'retry-after': '1' });
}
