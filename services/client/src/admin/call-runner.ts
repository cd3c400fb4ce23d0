import type { UnaryMethod } from '@naru/rpc';
import { abortable } from '../abortable.ts';
import { toAnyBroker } from '../cluster/broker-calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { checkOptions, mustBe } from '../usage.ts';
import type { AdminCallOptions } from './admin-options.ts';
import type { DeclaredCall } from './declared-call.ts';
import { callOptions, checkFields } from './ignored-arguments.ts';
import { type Outcomes, outcomesOf } from './outcomes.ts';

/**
 * The time limit of one admin call. Both functions throw a `TypeError` for invalid options, so a call validates its
 * other arguments first.
 */
export interface TimeLimit {
  /** Returns the time that remains, in whole milliseconds. */
  timeoutMs(): number;
  /** Returns the monotonic time at which the call times out. All steps of the call share it. */
  deadlineMs(): number;
}

type Call<Result> = (limit: TimeLimit) => Promise<Result>;

/** Applies the options that all admin calls have. */
export class CallRunner {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Runs a call that has a single result. */
  async run<Result>(
    { name, acceptsValidateOnly, options: own }: DeclaredCall,
    options: AdminCallOptions,
    call: Call<Result>,
  ): Promise<Result> {
    checkFields(name, [options], [...own, ...callOptions]);
    if (options?.validateOnly && !acceptsValidateOnly)
      throw new TypeError(
        `${name} does not support validateOnly; nothing was changed. Omit the option to make the change`,
      );
    const { signal } = options ?? {};
    mustBe(!signal || typeof signal.addEventListener === 'function', `${name}'s option 'signal' takes an AbortSignal`);
    return abortable(call(this.#limitOf(name, options)), signal);
  }

  /** Returns options for a call that consists of other calls. Their `timeoutMs` is always the time that remains. */
  shared(name: string, options: AdminCallOptions): AdminCallOptions {
    const { timeoutMs } = this.#limitOf(name, options);
    return Object.defineProperty({ ...options }, 'timeoutMs', { get: timeoutMs, enumerable: true });
  }

  /** Runs a call that has one outcome for each topic, group or other resource. */
  each<Outcome extends object>(
    declared: DeclaredCall,
    options: AdminCallOptions,
    call: Call<Outcome[]>,
  ): Outcomes<Outcome, never> {
    return outcomesOf(declared.name, this.run(declared, options, call));
  }

  #limitOf(name: string, options: AdminCallOptions): TimeLimit {
    const startMs = this.#cluster.nowMs();
    let endMs: number | undefined;
    const deadlineMs = (): number => {
      checkOptions(name, options);
      endMs ??= startMs + (options.timeoutMs ?? this.#cluster.config['default.api.timeout.ms']);
      return endMs;
    };
    return { deadlineMs, timeoutMs: () => Math.max(0, Math.round(deadlineMs() - this.#cluster.nowMs())) };
  }
}

/** Sends a request that any broker can handle, with retries. */
export function sendToAnyBroker<Request, Response>(
  cluster: Cluster,
  method: UnaryMethod<Request, Response>,
  request: Request,
  limit: TimeLimit,
): Promise<Response> {
  return cluster.calls.send(toAnyBroker, method, request, { deadlineMs: limit.deadlineMs() });
}
