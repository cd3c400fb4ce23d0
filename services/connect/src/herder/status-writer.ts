import { version } from '@naru/observability/version';
import { sleep } from '@naru/runtime';
import type { Entry } from '../storage/state-log.ts';
import type { Status } from '../storage/status-state.ts';
import type { TaskStatus } from '../worker/worker.ts';
import type { HerderParts } from './parts.ts';

export interface Report {
  readonly state: string;
  readonly trace?: string;
  readonly sinceMs?: number;
  readonly starting?: boolean;
  readonly standstill?: TaskStatus['standstill'];
}

/** A trace may quote a record, and must not make the status too large for its topic. */
const traceLengthMax = 16_384;
const retryMs = 1_000;

/** Writes to the status topic in the background. While the brokers are down, it keeps the last value of each key. */
export class StatusWriter {
  generation = 0;
  readonly #parts: HerderParts;
  readonly #signal: AbortSignal;
  readonly #owned = new Map<string, Status>();
  readonly #unwritten = new Map<string, object | null>();
  #isWriting = false;

  constructor(parts: HerderParts, signal: AbortSignal) {
    this.#parts = parts;
    this.#signal = signal;
  }

  get isIdle(): boolean {
    return this.#unwritten.size === 0;
  }

  isWritten(key: string): boolean {
    return !this.#unwritten.has(key);
  }

  /** Makes this worker the owner of the key until `release`. */
  report(key: string, { state, trace, sinceMs, starting, standstill }: Report): void {
    const status: Status = {
      state,
      trace: trace?.slice(0, traceLengthMax) ?? null,
      worker_id: this.#parts.workerId,
      generation: this.generation,
      version,
      since: sinceMs === undefined ? undefined : new Date(sinceMs).toISOString(),
      starting,
      standstill: standstill && { problem: standstill.problem, since: new Date(standstill.sinceMs).toISOString() },
    };
    if (isSame(status, this.#owned.get(key))) return;
    this.#owned.set(key, status);
    this.write([[key, status]]);
  }

  release(key: string): void {
    this.#owned.delete(key);
  }

  /** Writes the statuses again that a delayed write of their previous owner has replaced. */
  repair(): void {
    const { statuses } = this.#parts.status;
    this.write([...this.#owned].filter(([key, own]) => this.isWritten(key) && !isSame(own, statuses.get(key))));
  }

  write(entries: readonly Entry[]): void {
    for (const [key, value] of entries) this.#unwritten.set(key, value);
    if (!this.#isWriting) void this.#flush();
  }

  async #flush(): Promise<void> {
    const { statusLog, changes, logger, runtime } = this.#parts;
    this.#isWriting = true;
    while (!this.isIdle && !this.#signal.aborted) {
      const entries = [...this.#unwritten];
      try {
        await statusLog.write(entries);
        await statusLog.catchUp();
        for (const [key, value] of entries) if (this.#unwritten.get(key) === value) this.#unwritten.delete(key);
        changes.notify();
      } catch (err) {
        if (this.#signal.aborted) return;
        logger.warn({ err }, 'cannot write to the status topic; retrying');
        await sleep(runtime.timers, retryMs);
      }
    }
    this.#isWriting = false;
  }
}

function isSame(a: Status, b: Status | undefined): boolean {
  if (a.standstill?.problem !== b?.standstill?.problem) return false;
  return a.state === b?.state && a.trace === b.trace && a.worker_id === b.worker_id && a.starting === b.starting;
}
