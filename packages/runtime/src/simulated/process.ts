import type { Clock, Timer, Timers } from '../clock.ts';
import type { EventLoop } from './event-loop.ts';
import type { EventOwner, SimulatedEvent } from './event-queue.ts';

type PauseReason = 'stopped' | 'starved';

/**
 * One process of a node, from its start to its crash. All activity in the node consists of events that this process
 * owns, so a crash stops all of it immediately. Code that waits for a timer, a disk or a peer never continues.
 *
 * If the process's own code injected the fault, that code is still on the stack. Such code is called a ghost: its calls
 * have no effect, and its promises never settle.
 */
export class SimulatedProcess implements EventOwner {
  /** The current name of the machine on which the process runs. */
  host: string;
  readonly #loop: EventLoop;
  #alive = true;
  /** The process runs only while there is no reason for a pause. */
  readonly pauses = new Set<PauseReason>();
  #held: SimulatedEvent[] = [];
  /** The total of the pauses that have ended. */
  pausedMs = 0;
  #pausedAtMs = 0;

  constructor(host: string, loop: EventLoop) {
    this.host = host;
    this.#loop = loop;
  }

  get alive(): boolean {
    return this.#alive;
  }

  get paused(): boolean {
    return this.pauses.size > 0;
  }

  /** Runs `callback` as an event of this process. */
  after(delayMs: number, callback: () => void): SimulatedEvent {
    return this.#loop.schedule(delayMs, this, callback);
  }

  /** Resolves after `delayMs`, or never if the process exits earlier. */
  wait(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.after(delayMs, resolve));
  }

  end(): void {
    this.#alive = false;
    this.#held = [];
    this.#loop.processEnded();
  }

  hold(event: SimulatedEvent): void {
    this.#held.push(event);
  }

  pause(reason: PauseReason): void {
    if (!this.paused) this.#pausedAtMs = this.#loop.nowMs;
    this.pauses.add(reason);
  }

  resume(reason: PauseReason): void {
    if (!this.pauses.delete(reason) || this.paused) return;
    this.pausedMs += this.#loop.nowMs - this.#pausedAtMs;
    const held = this.#held;
    this.#held = [];
    for (const event of held) {
      if (event.run) this.#requeue(event);
    }
  }

  /** The timer can still be cancelled through the original event. */
  #requeue(event: SimulatedEvent): void {
    this.after(0, () => {
      const run = event.run;
      event.run = undefined;
      run?.();
    });
  }
}

export class SimulatedTimers implements Timers {
  readonly #process: SimulatedProcess;

  constructor(process: SimulatedProcess) {
    this.#process = process;
  }

  after(delayMs: number, callback: () => void): Timer {
    return new SimulatedTimer(this.#process.after(delayMs, callback));
  }

  /** Long work yields after a few steps, so that small clusters also see their state change during a walk. */
  readonly stepMsMin = 0.25;

  nextTurn(callback: () => void): Timer {
    return new SimulatedTimer(this.#process.after(0, callback));
  }
}

class SimulatedTimer implements Timer {
  readonly #event: SimulatedEvent;

  constructor(event: SimulatedEvent) {
    this.#event = event;
  }

  cancel(): void {
    this.#event.run = undefined;
  }
}

/**
 * The clocks of a node. The wall clock can be wrong and can jump, even while the node is down. The monotonic clock
 * restarts with the process.
 */
export class SimulatedClock implements Clock {
  readonly #loop: EventLoop;
  readonly #startedMs: number;
  readonly #wallOffsetMs: () => number;

  constructor(loop: EventLoop, startedMs: number, wallOffsetMs: () => number) {
    this.#loop = loop;
    this.#startedMs = startedMs;
    this.#wallOffsetMs = wallOffsetMs;
  }

  monotonicMs(): number {
    return this.#loop.nowMs - this.#startedMs;
  }

  wallMs(): number {
    return Math.floor(this.#loop.wallStartMs + this.#loop.nowMs + this.#wallOffsetMs());
  }
}
