import { type Clock, formatMs, type Timers } from '@naru/runtime';
import { RpcError } from '../status.ts';
import type { CallOptions } from './unary-call.ts';

/** Clock and timers of a connection. */
export interface Time {
  readonly clock: Clock;
  readonly timers: Timers;
}

/** Share of a connection's streams that unary calls never use, so that a producer's stream never waits for calls. */
const reservedShare = 1 / 16;
/** More waiting calls than this indicate a bug in the caller. */
const waitingMax = 1_000_000;

interface WaitingCall {
  readonly begin: () => void;
  readonly fail: (error: RpcError) => void;
}

/**
 * Calls that wait for a free stream of their connection. They are sent in order; the waiting time counts towards their
 * deadline.
 */
export class WaitingCalls {
  readonly #time: Time;
  readonly #openMax: number;
  readonly #waiting = new Set<WaitingCall>();

  constructor(time: Time, concurrentStreamsMax: number) {
    this.#time = time;
    this.#openMax = concurrentStreamsMax - Math.floor(concurrentStreamsMax * reservedShare);
  }

  /** Starts the call as soon as a stream is free. `begin` receives the remaining time as its timeout. */
  call<Response>(
    openStreams: number,
    options: CallOptions,
    begin: (options: CallOptions) => Promise<Response>,
  ): Promise<Response> {
    if (openStreams < this.#openMax && this.#waiting.size === 0) return begin(options);
    if (this.#waiting.size >= waitingMax) {
      return Promise.reject(
        new RpcError('unavailable', `${waitingMax} calls are already waiting for a stream of this connection`),
      );
    }
    return this.#wait(options, begin);
  }

  /** Call this whenever a stream has closed. */
  streamClosed(openStreams: number): void {
    const [first] = this.#waiting;
    if (openStreams < this.#openMax) first?.begin();
  }

  /** Fails all waiting calls, because there will be no more streams. */
  fail(error: RpcError): void {
    for (const { fail } of [...this.#waiting]) fail(error);
  }

  #wait<Response>(options: CallOptions, begin: (options: CallOptions) => Promise<Response>): Promise<Response> {
    const { clock, timers } = this.#time;
    const { timeoutMs, signal } = options;
    if (signal?.aborted) return Promise.reject(cancelled());
    const sinceMs = clock.monotonicMs();
    return new Promise((resolve, reject) => {
      const leave = (): void => {
        this.#waiting.delete(call);
        timer?.cancel();
        signal?.removeEventListener('abort', onAbort);
      };
      const call: WaitingCall = {
        begin: () => {
          leave();
          const leftMs = timeoutMs === undefined ? undefined : timeoutMs - (clock.monotonicMs() - sinceMs);
          resolve(begin(leftMs === undefined ? options : { ...options, timeoutMs: Math.max(1, leftMs) }));
        },
        fail: (error) => {
          leave();
          reject(error);
        },
      };
      const onAbort = (): void => call.fail(cancelled());
      const timer =
        timeoutMs === undefined
          ? undefined
          : timers.after(timeoutMs, () => {
              call.fail(
                new RpcError('deadline-exceeded', `no free stream on the connection within ${formatMs(timeoutMs)}`),
              );
            });
      signal?.addEventListener('abort', onAbort, { once: true });
      this.#waiting.add(call);
    });
  }
}

function cancelled(): RpcError {
  return new RpcError('cancelled', 'cancelled by the caller');
}
