import { assert } from '../assert.ts';
import { type EventOwner, EventQueue, type SimulatedEvent } from './event-queue.ts';
import type { Trace } from './trace.ts';

/** Virtual events per turn of the real event loop. */
const eventsPerTurn = 64;

/**
 * Node's work between two immediates: runs all ticks and microtasks, and reports unhandled rejections. This separates
 * two virtual events. Calling it directly saves an immediate per event, a twentieth of a run's time. It is undocumented
 * (DEP0134); `setImmediate` for every event would do the same.
 */
const { _tickCallback: settle } = process as unknown as { readonly _tickCallback: () => void };

/** Events at one moment of virtual time. Code that schedules turns endlessly would otherwise hang the run. */
const eventsPerMomentMax = 1_000_000;

/** Resolution of virtual time, a power of two, so that sums and differences of times are exact. */
const ticksPerMs = 1_024;

/** 2026-01-01T00:00:00Z: an arbitrary fixed day. */
const wallStartMs = 1_767_225_600_000;

/**
 * The event loop of virtual time. An event runs, then all promises that it settled, then the next event. Time jumps
 * from event to event and never waits for the real clock.
 */
export class EventLoop {
  /** The true wall clock at the start, milliseconds since the epoch. */
  readonly wallStartMs = wallStartMs;
  readonly #queue = new EventQueue();
  readonly #trace: Trace;
  readonly #checks: ((host: string | undefined) => void)[] = [];
  /** Host of the last event; undefined if the script caused it. */
  #lastHost: string | undefined;
  #nowMs = 0;
  #eventCount = 0;
  #eventsThisMoment = 0;
  #running = false;
  /**
   * A process exited during the last event. Anything that its code did afterwards, further up the stack, is
   * meaningless.
   */
  #hasGhost = false;
  #failure: { readonly error: unknown } | undefined;

  constructor(trace: Trace) {
    this.#trace = trace;
  }

  /** True time, milliseconds since the start. No node can see it. */
  get nowMs(): number {
    return this.#nowMs;
  }

  get eventCount(): number {
    return this.#eventCount;
  }

  schedule(delayMs: number, owner: EventOwner | undefined, run: () => void): SimulatedEvent {
    const ticks = Math.ceil(Math.max(0, delayMs) * ticksPerMs);
    return this.#queue.add(this.#nowMs + ticks / ticksPerMs, owner, run);
  }

  /** Called when a process exits, possibly during one of its own events. */
  processEnded(): void {
    this.#hasGhost = true;
  }

  get hasGhost(): boolean {
    return this.#hasGhost;
  }

  /** Calls `check` after every event, when its promises are settled. An error that it throws ends the run. */
  afterEvent(check: (host: string | undefined) => void): void {
    this.#checks.push(check);
  }

  /** Ends the current or next run with this error. */
  fail(error: unknown): void {
    this.#failure ??= { error };
  }

  /** Runs until `isDone` returns true; resolves with false after `limitMs` of virtual time. */
  run(limitMs: number, isDone: () => boolean): Promise<boolean> {
    assert(!this.#running, 'the simulation is already running');
    this.#running = true;
    const deadlineMs = this.#nowMs + limitMs;
    return new Promise((resolve, reject) => {
      let finished = false;
      const finish = (report: () => void): void => {
        finished = true;
        this.#running = false;
        report();
      };
      const step = (): void => {
        try {
          const done = this.#step(deadlineMs, isDone);
          if (done !== undefined) finish(() => resolve(done));
        } catch (error) {
          finish(() => reject(error));
        }
      };
      const turn = (): void => {
        try {
          for (let index = 0; index < eventsPerTurn && !finished; index++) {
            step();
            // An error in a tick propagates from this immediate as an uncaught exception, and Node cleans up its own
            // state.
            if (!finished) settle();
          }
        } finally {
          if (!finished) setImmediate(turn);
        }
      };
      setImmediate(turn);
    });
  }

  /** Called when all microtasks of the previous event have run. A returned value ends the run. */
  #step(deadlineMs: number, isDone: () => boolean): boolean | undefined {
    for (const check of this.#checks) check(this.#lastHost);
    if (this.#failure) {
      const { error } = this.#failure;
      this.#failure = undefined;
      throw error;
    }
    if (isDone()) return true;
    for (;;) {
      const event = this.#queue.peek();
      if (event === undefined || event.timeMs > deadlineMs) {
        this.#nowMs = Math.max(this.#nowMs, deadlineMs);
        return false;
      }
      this.#queue.take();
      if (this.#runEvent(event)) return undefined;
    }
  }

  /**
   * Runs the event. Returns false if the event was cancelled, its owner has exited, or it must wait. The next event can
   * then follow immediately.
   */
  #runEvent(event: SimulatedEvent): boolean {
    const { run, owner } = event;
    if (run === undefined || owner?.alive === false) return false;
    if (owner?.paused) {
      owner.hold(event);
      return false;
    }
    this.#moveTo(event.timeMs);
    this.#eventCount++;
    this.#trace.mix(event.sequence);
    this.#trace.mix(event.timeMs * ticksPerMs);
    event.run = undefined;
    this.#lastHost = owner?.host;
    this.#hasGhost = false;
    try {
      run();
    } catch (error) {
      // The process has exited, so its writes have no effect and its own checks may fail. Such errors are ignored.
      if (!this.#hasGhost) throw error;
    }
    return true;
  }

  #moveTo(timeMs: number): void {
    if (timeMs > this.#nowMs) {
      this.#nowMs = timeMs;
      this.#eventsThisMoment = 0;
    }
    this.#eventsThisMoment++;
    assert(
      this.#eventsThisMoment <= eventsPerMomentMax,
      'virtual time does not advance: something schedules turns endlessly',
    );
  }
}
