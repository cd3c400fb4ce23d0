import { sleep } from '@naru/runtime';
import type { ErrorAction } from '../application/options.ts';
import { ApplicationStoppedError } from '../assignment/errors.ts';
import { StateDirectoryError } from '../stores/engine/errors.ts';
import type { ThreadContext, ThreadStatus } from '../worker/thread-context.ts';
import type { StreamThread } from './stream-thread.ts';

/** The minimum interval between replacements of a thread that fails immediately. */
const replaceMs = 1_000;
export const closeTimeoutMs = 30_000;

export interface SupervisorParts extends Omit<ThreadContext, 'thread' | 'onStatus'> {
  readonly createThread: (context: ThreadContext) => StreamThread;
  /** The status of a thread has changed. */
  readonly onChange: () => void;
}

export interface LiveThread {
  readonly thread: StreamThread;
  status: ThreadStatus;
}

/** Runs the threads of an instance and handles their failures. */
export class Supervisor {
  readonly live = new Set<LiveThread>();
  failedThreads = 0;
  readonly #parts: SupervisorParts;
  /** Includes the threads that have ended, and are leaving their group. */
  readonly #open = new Set<StreamThread>();
  #failure: { readonly error: unknown } | undefined;

  constructor(parts: SupervisorParts) {
    this.#parts = parts;
  }

  get isRunning(): boolean {
    return [...this.live].filter(({ status }) => status.state === 'running').length === this.#parts.settings.threads;
  }

  /** Resolves when all threads have exited. Throws the first error that stopped them. */
  async run(): Promise<void> {
    const numbers = Array.from({ length: this.#parts.settings.threads }, (_, index) => index + 1);
    await Promise.all(numbers.map((number) => this.#keepRunning(number).catch((error) => this.#fail(error))));
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  stop(timeoutMs: number): void {
    this.#parts.lifetime.close();
    // A thread that cannot be reached has failed, and its `run` reports the cause.
    for (const thread of this.#open) thread.stop(timeoutMs).catch(() => {});
  }

  async #keepRunning(number: number): Promise<void> {
    const { lifetime, logger, runtime, onChange } = this.#parts;
    while (!lifetime.isClosing) {
      const live = this.#start(number);
      let action: ErrorAction | undefined;
      try {
        await live.thread.run();
      } catch (error) {
        action = this.#decide(error);
      } finally {
        this.live.delete(live);
        if (!lifetime.isClosing) onChange();
        const closed = live.thread.close(action === 'stop-application');
        await closed.catch((err) => logger.warn({ err }, 'the thread failed to leave its group cleanly'));
        this.#open.delete(live.thread);
      }
      if (!lifetime.isClosing) await sleep(runtime.timers, replaceMs, lifetime.closing).catch(() => {});
    }
  }

  #start(number: number): LiveThread {
    const { createThread, onChange, ...shared } = this.#parts;
    const onStatus = (status: ThreadStatus): void => {
      live.status = status;
      onChange();
    };
    const live: LiveThread = {
      thread: createThread({ ...shared, thread: number, onStatus }),
      status: { state: 'rebalancing', active: [], standby: [], hosts: new Map(), problems: [] },
    };
    this.live.add(live);
    this.#open.add(live.thread);
    return live;
  }

  #decide(error: unknown): ErrorAction {
    this.failedThreads++;
    const action = fixedAction(error) ?? this.#ask(error);
    if (action === 'replace-thread') this.#parts.logger.warn({ err: error }, 'replacing a failed thread');
    else this.#fail(error);
    return action;
  }

  #ask(error: unknown): ErrorAction {
    const action = this.#parts.settings.onError?.(error) ?? 'stop-client';
    if (['replace-thread', 'stop-client', 'stop-application'].includes(action)) return action;
    Promise.resolve(action).catch(() => {});
    this.#parts.logger.warn({ returned: String(action) }, 'onError must return an action synchronously: stopping');
    return 'stop-client';
  }

  #fail(error: unknown): void {
    this.#failure ??= { error };
    this.stop(closeTimeoutMs);
  }
}

/** Returns the action for errors that bypass `onError`. A corrupt file is deleted when its task is closed. */
function fixedAction(error: unknown): ErrorAction | undefined {
  if (error instanceof ApplicationStoppedError) return 'stop-client';
  return error instanceof StateDirectoryError && error.problem === 'damaged' ? 'replace-thread' : undefined;
}
