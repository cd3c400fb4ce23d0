import { inspect } from 'node:util';
import type * as client from '@naru/client';
import { type Runtime, sleep } from '@naru/runtime';
import { SeededRandom, type Simulation } from '@naru/runtime/simulated';
import type * as streams from '@naru/streams';
import type { Connect } from './connect-code.ts';
import { cellName, type Rule } from './rules.ts';
import type { Stage } from './stage.ts';

/** The code under test, which may come from another checkout. */
export type Sdk = typeof client &
  Omit<typeof streams, 'serdes'> & { readonly connect: Connect; readonly isEarlier: boolean };

export const ignore = (): void => {};

/** The choices, the transcript and the findings of one generated application. */
export class Program {
  readonly sdk: Sdk;
  readonly stage: Stage;
  readonly sim: Simulation;
  readonly runtime: Runtime;
  /** The broken rules, each with the details of its first violation. */
  readonly violations = new Map<string, string>();
  /** The methods and options that the program has used, with the names of `surface.ts`, and its choices. */
  readonly used = new Set<string>();
  /** The cells of `rules.ts` that the program has exercised. */
  readonly exercised = new Set<string>();
  readonly unsettled = new Set<{ readonly name: string }>();
  /** Rejected promises that callbacks have returned although the SDK expects none. */
  readonly ownRejections = new WeakSet<object>();
  /** What callbacks have thrown after they received an error, until it has reached the process. */
  readonly dueExceptions: unknown[] = [];
  /** What a callback may do when it calls the client. */
  readonly actions: (() => unknown)[] = [];
  readonly transcript: string[] | undefined;
  readonly reusesArguments: boolean;
  /** The share of the callbacks that misbehave. */
  readonly carelessness: number;
  /** The number of the program's calls that are on the stack. */
  depth = 0;
  /** An outage or a long stall has begun, which explains timeouts. */
  isDisturbed = false;
  /** The SDK has logged that records expired, after which later records of their partition may be stored. */
  hasExpiredSends = false;
  hasActed = false;
  isClosing = false;
  /** `close` was called in an earlier event, so even a record that was already on its way has arrived. */
  wasClosing = false;
  /** A call of `close` has a time limit, or may wait for its own caller. This explains unfinished work. */
  isHurried = false;
  readonly #random: SeededRandom;
  /** The number of earlier seeds of this kind. */
  readonly #round: number;

  constructor(seed: number, round: number, sdk: Sdk, stage: Stage, isTraced: boolean) {
    this.#round = round;
    this.sdk = sdk;
    this.stage = stage;
    this.sim = stage.cluster.sim;
    this.runtime = stage.process.runtime;
    this.transcript = isTraced ? [] : undefined;
    this.#random = new SeededRandom(`application ${seed}`);
    this.reusesArguments = this.chance(0.4);
    this.carelessness = this.pick([0.1, 0.3, 0.6]);
  }

  chance(probability: number): boolean {
    return this.#random.chance(probability);
  }

  pick<const T>(choices: readonly T[]): T {
    return choices[this.#random.nextInt(choices.length)] as T;
  }

  /** Like `pick`, but consecutive programs of a kind take all choices. */
  inTurn<const T>(choices: readonly T[]): T {
    return choices[this.#round % choices.length] as T;
  }

  /** Keeps each property with this probability. */
  some<const T extends object>(options: T, probability = 0.5): Partial<T> {
    return Object.fromEntries(Object.entries(options).filter(() => this.chance(probability))) as Partial<T>;
  }

  /** A delay of up to a second. All orders of magnitude are equally likely. */
  moment(): number {
    return Math.floor(1_000 ** this.#random.nextFloat()) - 1;
  }

  sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    return sleep(this.runtime.timers, delayMs, signal);
  }

  /** A signal that aborts at any moment. */
  signal(): AbortSignal {
    const controller = new AbortController();
    this.runtime.timers.after(this.moment(), () => {
      this.note('a signal aborts');
      controller.abort(new Error('aborted by the application'));
    });
    return controller.signal;
  }

  /** Resolves with false if the condition is not met within 40 seconds. */
  async until(isMet: () => boolean): Promise<boolean> {
    const deadlineMs = this.sim.nowMs + 40_000;
    while (!isMet() && this.sim.nowMs < deadlineMs) await this.sleep(20);
    return isMet();
  }

  /** Performs one of the actions, and ignores its error. */
  async act(): Promise<void> {
    this.hasActed = true;
    try {
      if (this.actions.length > 0) await this.pick(this.actions)();
    } catch {
      // The transcript has the error.
    }
  }

  note(text: string, ...values: readonly unknown[]): void {
    this.transcript?.push(`${this.sim.nowMs.toFixed(1).padStart(9)}  ${text} ${values.map(show).join(', ')}`.trimEnd());
  }

  /** Call this where the program has just done what the rule protects against, and a check would see the harm. */
  exercise(entryPoint: string, rule: Rule): void {
    this.exercised.add(cellName(entryPoint, rule));
  }

  /** Records one of the choices of `plain/choices.ts`. */
  choose(choice: string): true {
    this.used.add(choice);
    this.note(`choice: ${choice}`);
    return true;
  }

  check(holds: boolean, rule: string, ...details: readonly unknown[]): void {
    if (holds || this.violations.has(rule)) return;
    this.violations.set(rule, details.map(show).join(', '));
    this.note(`VIOLATED: ${rule}:`, ...details);
  }
}

function show(value: unknown): string {
  if (value instanceof Error) return `${value.name}: ${value.message}`;
  return inspect(value, { breakLength: Number.POSITIVE_INFINITY, compact: true, depth: 3, maxArrayLength: 4 })
    .replaceAll(/<Buffer ([\da-f ]+)>/g, (_, hex) => `b${inspect(`${Buffer.from(hex.replaceAll(' ', ''), 'hex')}`)}`)
    .replaceAll(/\[\w*Function.*?\]/g, 'fn')
    .replaceAll(/\n\s*at .*/g, '');
}
