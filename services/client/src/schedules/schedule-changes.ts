import { scheduleMethods, type schedules } from '@naru/rpc';
import { randomUuid } from '@naru/runtime';
import type { Cluster } from '../cluster/cluster.ts';
import { IllegalStateError, KafkaError, TimeoutError } from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import { ScheduleLink } from './schedule-link.ts';

const requestBytesMax = 1_024_000;
/** Each part counts as at least this size, which keeps a request within the brokers' limits on these parts. */
const bytesMin = { change: requestBytesMax / 1_000, header: requestBytesMax / 16_000, send: requestBytesMax / 16 };
/** The brokers recognize a repeated request for longer than this. */
const retriesMsMax = 600_000;

export interface ChangeOptions {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  readonly bytes?: number;
  /** Completes the change before it is sent. Later changes of the topic wait for it. */
  readonly prepare?: (deadlineMs: number) => Promise<void> | undefined;
}

/** The sender of requests without changes, which must not affect the receipts of a real sender. */
const probeSender = '00000000-0000-4000-8000-000000000000';

interface Pending extends ChangeOptions {
  readonly change: schedules.ScheduleChange;
  readonly deadlineMs: number;
  readonly settle: (error: unknown, result?: schedules.ScheduleChangeResult) => void;
  isSent: boolean;
}

/** Sends changes of scheduled records in the order of the calls, with one request for each topic at a time. */
export class ScheduleChanges {
  readonly link: ScheduleLink;
  readonly #cluster: Cluster;
  /** The changes that are not sent yet, by topic. */
  readonly #queues = new Map<string, Set<Pending>>();
  readonly #unsettled = new Map<Pending, Promise<unknown>>();
  #sender: string | undefined;
  #sequence = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.link = new ScheduleLink(cluster);
  }

  submit(
    topic: string,
    change: schedules.ScheduleChange,
    options: ChangeOptions,
  ): Promise<schedules.ScheduleChangeResult> {
    const { timeoutMs, signal } = options;
    signal?.throwIfAborted();
    const queue = this.#queues.get(topic) ?? this.#open(topic);
    let pending!: Pending;
    const settled = new Promise<schedules.ScheduleChangeResult>((resolve, reject) => {
      const abort = (): void => settle(signal?.reason);
      const settle: Pending['settle'] = (error, result) => {
        timer.cancel();
        signal?.removeEventListener('abort', abort);
        queue.delete(pending);
        this.#unsettled.delete(pending);
        if (result === undefined) reject(error);
        else resolve(result);
      };
      pending = { ...options, change, deadlineMs: this.#cluster.nowMs() + timeoutMs, settle, isSent: false };
      const timer = this.#cluster.runtime.timers.after(timeoutMs, () => settle(this.#timeout(topic, pending)));
      signal?.addEventListener('abort', abort);
      queue.add(pending);
    });
    this.#unsettled.set(pending, settled);
    return settled;
  }

  /** Resolves when the changes that were submitted so far have succeeded or failed. Undefined without any. */
  flush(): Promise<unknown> | undefined {
    return this.#unsettled.size === 0 ? undefined : Promise.allSettled(this.#unsettled.values());
  }

  /** Fails the changes that are not confirmed yet. */
  close(): void {
    const message = 'the producer was closed before the change of a scheduled record was confirmed';
    for (const { settle, isSent } of this.#unsettled.keys()) {
      settle(new IllegalStateError(message, { outcome: isSent ? 'indefinite' : 'definite' }));
    }
  }

  #open(topic: string): Set<Pending> {
    const queue = new Set<Pending>();
    this.#queues.set(topic, queue);
    void Promise.resolve().then(async () => {
      while (queue.size > 0) await this.#send(topic, await take(queue));
      this.#queues.delete(topic);
    });
    return queue;
  }

  async #send(topic: string, batch: readonly Pending[]): Promise<void> {
    if (batch.length === 0) return;
    this.#sender ??= randomUuid(this.#cluster.runtime.random);
    const request = {
      topic,
      sender: this.#sender,
      sequence: this.#sequence++,
      changes: batch.map(({ change }) => change),
    };
    const deadlineMs = Math.min(Math.max(...batch.map((one) => one.deadlineMs)), this.#cluster.nowMs() + retriesMsMax);
    let isUncertain = false;
    const onUnknownOutcome = (): void => {
      isUncertain = true;
    };
    try {
      const probe = { topic, sender: probeSender, sequence: 0, changes: [] };
      const options = { deadlineMs, onUnknownOutcome };
      const { results } = await this.link.call(scheduleMethods.alterSchedules, request, options, probe);
      for (const [i, result] of results.entries()) {
        if (result.errorCode === 0) batch[i]?.settle(undefined, result);
        else batch[i]?.settle(errorFromCode(result.errorCode, result.errorMessage, { topic, outcome: 'definite' }));
      }
    } catch (cause) {
      const error = isUncertain && cause instanceof KafkaError ? withUnknownOutcome(cause) : cause;
      for (const { settle } of batch) settle(error);
    }
  }

  #timeout(topic: string, { timeoutMs, isSent }: Pending): TimeoutError {
    const { reason } = this.#cluster.problems;
    const what = `the change of a scheduled record was not confirmed within ${timeoutMs} ms${reason ? ` (${reason})` : ''}`;
    const message = `${what}; ${isSent ? 'the outcome is unknown' : 'it was not sent'}`;
    return new TimeoutError(message, { topic, outcome: isSent ? 'indefinite' : 'definite' });
  }
}

/** Removes the changes for the next request, which can name each id once. */
async function take(queue: Set<Pending>): Promise<Pending[]> {
  const batch = new Map<string, Pending>();
  let bytes = 0;
  for (const pending of queue) {
    const { id, schedule, sendNow } = pending.change;
    const headersBytes = bytesMin.header * (schedule?.content?.headers.length ?? 0);
    bytes += Math.max(pending.bytes ?? 0, headersBytes, sendNow ? bytesMin.send : bytesMin.change);
    if (batch.has(id) || (bytes > requestBytesMax && batch.size > 0)) break;
    try {
      const prepared = pending.prepare?.(pending.deadlineMs);
      if (prepared !== undefined) await prepared;
    } catch (error) {
      pending.settle(error);
    }
    pending.isSent = queue.delete(pending);
    if (pending.isSent) batch.set(id, pending);
  }
  return [...batch.values()];
}

/** The last attempt was refused, but an earlier one may have succeeded. */
function withUnknownOutcome(cause: KafkaError): KafkaError {
  const { message, code, topic, broker } = cause;
  return new (cause.constructor as typeof KafkaError)(message, { code, topic, broker, cause, outcome: 'indefinite' });
}
