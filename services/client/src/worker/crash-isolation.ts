import { assert, type Runtime } from '@naru/runtime';
import type { Job } from './job.ts';

/** The queue of one worker. */
export interface Neighbour {
  readonly runningCount: number;
  wake(): void;
}

type Mode =
  | { readonly name: 'normal' }
  /** The owner has returned a suspect, and no job starts until the running ones have finished. */
  | { readonly name: 'draining'; readonly owner: Neighbour; readonly untilMs: number }
  /** No job is running, and only the owner acquires records, in order to receive its suspect again. */
  | { readonly name: 'drained'; readonly owner: Neighbour; readonly untilMs: number }
  /** A long job has outlasted the drain. The workers continue, and leave suspects to other processes. */
  | { readonly name: 'deferring'; readonly untilMs: number }
  | { readonly name: 'alone'; readonly job: Job };

const nextModes: Readonly<Record<Mode['name'], readonly Mode['name'][]>> = {
  normal: ['draining', 'alone'],
  draining: ['drained', 'deferring', 'alone'],
  drained: ['alone', 'normal'],
  deferring: ['normal', 'alone'],
  alone: ['normal'],
};

/** The time limit of a drain doubles whenever it is reached, so that jobs of any length finish in the end. */
const firstDrainMs = 5_000;
/** After a drain has failed, the workers run jobs for this multiple of its time. */
const deferralFactor = 4;
/** If the suspect does not return within this time, another process has acquired it. */
const redeliveryMs = 1_000;

/** All clients of a real or simulated process have the same timers. */
const byProcess = new WeakMap<Runtime['timers'], CrashIsolation>();

/**
 * Runs the last delivery of a suspect alone, because any other job might be the one that crashes or stalls the process.
 * All workers of a process share one instance, since a crash ends them all.
 */
export class CrashIsolation {
  readonly neighbours = new Set<Neighbour>();
  #mode: Mode = { name: 'normal' };
  #drainMs = firstDrainMs;

  static of({ timers }: Runtime): CrashIsolation {
    const isolation = byProcess.get(timers) ?? new CrashIsolation();
    byProcess.set(timers, isolation);
    return isolation;
  }

  get refusesSuspects(): boolean {
    return this.#mode.name === 'deferring';
  }

  /** Whether jobs are acquired and started as usual. */
  get isOpen(): boolean {
    return this.#mode.name === 'normal' || this.#mode.name === 'deferring';
  }

  isAlone(job: Job): boolean {
    return this.#mode.name === 'alone' && this.#mode.job === job;
  }

  isDrainedFor(neighbour: Neighbour): boolean {
    return this.#mode.name === 'drained' && this.#mode.owner === neighbour;
  }

  /** Returns whether the suspect can run now. Otherwise, its owner must return it. */
  admit(owner: Neighbour, job: Job, nowMs: number): boolean {
    if (this.#mode.name !== 'alone' && this.#isIdle) this.#moveTo({ name: 'alone', job });
    else if (this.#mode.name === 'normal') this.#moveTo({ name: 'draining', owner, untilMs: nowMs + this.#drainMs });
    return this.isAlone(job);
  }

  /** Leaders deliver suspects first, so other records show that the expected one is gone. */
  onOtherRecords(owner: Neighbour): void {
    if (this.isDrainedFor(owner)) this.#moveTo({ name: 'normal' });
  }

  /** Ends the current mode if its condition or its time limit has been reached. */
  advance(nowMs: number): void {
    const mode = this.#mode;
    switch (mode.name) {
      case 'draining':
        if (this.#isIdle) this.#moveTo({ name: 'drained', owner: mode.owner, untilMs: nowMs + redeliveryMs });
        else if (nowMs >= mode.untilMs) {
          this.#moveTo({ name: 'deferring', untilMs: nowMs + deferralFactor * this.#drainMs });
          this.#drainMs *= 2;
        }
        break;
      case 'drained':
        if (nowMs >= mode.untilMs) this.#moveTo({ name: 'normal' });
        break;
      case 'deferring':
        if (this.#isIdle || nowMs >= mode.untilMs) this.#moveTo({ name: 'normal' });
        break;
      case 'alone':
        // Until its acknowledgement is confirmed, a crash would still count against the job.
        if (this.#isIdle && ['delayed', 'dead', 'ended'].includes(mode.job.phase)) this.#moveTo({ name: 'normal' });
    }
  }

  get #isIdle(): boolean {
    return [...this.neighbours].every(({ runningCount }) => runningCount === 0);
  }

  #moveTo(mode: Mode): void {
    const { name } = this.#mode;
    assert(nextModes[name].includes(mode.name), `the workers cannot go from ${name} to ${mode.name}`);
    this.#mode = mode;
    if (this.#isIdle) this.#drainMs = firstDrainMs;
    for (const neighbour of this.neighbours) neighbour.wake();
  }
}
