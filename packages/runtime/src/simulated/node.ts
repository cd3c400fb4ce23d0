import { pbkdf2Sync } from 'node:crypto';
import { assert } from '../assert.ts';
import { GuardedStore } from '../object-store/guarded-store.ts';
import { parseStoreUrl } from '../object-store/location.ts';
import type { Runtime } from '../runtime.ts';
import type { SimulatedBucket } from './bucket.ts';
import type { SimulatedDisk } from './disk.ts';
import type { EventLoop } from './event-loop.ts';
import type { PowerLossMode } from './file-content.ts';
import type { SimulatedNetwork } from './network.ts';
import { SimulatedClock, SimulatedProcess, SimulatedTimers } from './process.ts';
import { type DescriptorFaults, ProcessDisk } from './process-disk.ts';
import { ProcessStores } from './process-stores.ts';
import type { SeededRandom } from './seeded-random.ts';
import { simulatedWorkers, type WorkerFaults } from './workers.ts';

export interface PowerLoss {
  /** The effect on unsynced writes and names; default `random`. */
  readonly unsynced?: PowerLossMode;
  /** Peers see no reset, and connections to the machine time out until it restarts. */
  readonly silent?: boolean;
}

/** What the machines of a simulation share. */
interface Surroundings {
  readonly network: SimulatedNetwork;
  bucket(url: string): SimulatedBucket;
}

/**
 * A machine with one process. The machine, its disk and the error of its clock persist across restarts of the process.
 */
export class SimulatedNode {
  readonly disk: SimulatedDisk;
  readonly descriptors: DescriptorFaults = { openFilesMax: Number.POSITIVE_INFINITY, losesWritesOfClosedFiles: false };
  readonly workers: WorkerFaults = { delay: { minMs: 0.05, meanMs: 1 }, deaths: 0 };
  readonly #loop: EventLoop;
  readonly #surroundings: Surroundings;
  readonly #random: SeededRandom;
  #name: string;
  #process: SimulatedProcess;
  #runtime: Runtime;
  #lives = 0;
  #wallOffsetMs = 0;
  /** Milliseconds that the wall clock gains per millisecond. */
  #wallDrift = 0;

  /** @internal Created by `Simulation.addNode`. */
  constructor(name: string, loop: EventLoop, surroundings: Surroundings, disk: SimulatedDisk, random: SeededRandom) {
    this.#name = name;
    this.disk = disk;
    this.#loop = loop;
    this.#surroundings = surroundings;
    this.#random = random;
    [this.#process, this.#runtime] = this.#start();
  }

  get name(): string {
    return this.#name;
  }

  /** @internal See `Simulation.exchangeNames`. */
  rename(name: string): void {
    this.#name = name;
    this.#process.host = name;
  }

  /** The runtime of the current process; a restart creates a new one. */
  get runtime(): Runtime {
    return this.#runtime;
  }

  get alive(): boolean {
    return this.#process.alive;
  }

  get paused(): boolean {
    return this.#process.pauses.has('stopped');
  }

  /** For how long the current process has been stopped or starved. */
  get pausedMs(): number {
    return this.#process.pausedMs;
  }

  /** Number of starts of the node. */
  get lives(): number {
    return this.#lives;
  }

  /**
   * kill -9: no code of the process runs any more, its connections are reset, and its writes remain in the page cache.
   */
  crash(): void {
    this.#end(false);
  }

  /** Power loss of the machine: a crash, and the disk loses unsynced data. Also possible after a `crash`. */
  losePower(options: PowerLoss = {}): void {
    const silent = options.silent ?? false;
    this.#end(silent);
    if (silent) this.#surroundings.network.powerOff(this.name);
    this.disk.losePower(options.unsynced ?? 'random');
  }

  /** Starts a new process on the same disk. */
  restart(): Runtime {
    assert(!this.alive, `${this.name} is running`);
    [this.#process, this.#runtime] = this.#start();
    this.#surroundings.network.powerOn(this.name);
    return this.#runtime;
  }

  /** SIGSTOP: no code of the process runs, its connections stay open, and events that become due wait for `resume`. */
  pause(): void {
    this.#process.pause('stopped');
  }

  resume(): void {
    this.#process.resume('stopped');
  }

  /**
   * Lets the processes of the machine run only for the last `share` of each period, as under a CPU limit. Returns the
   * function that ends the fault.
   */
  starve(share: number, periodMs: number): () => void {
    let isOver = false;
    const resume = (): void => this.#process.resume('starved');
    const period = (): void => {
      if (isOver) return;
      this.#process.pause('starved');
      this.#loop.schedule((1 - share) * periodMs, undefined, resume);
      this.#loop.schedule(periodMs, undefined, period);
    };
    period();
    return () => {
      isOver = true;
      resume();
    };
  }

  /** Sets the error of the wall clock, which also dates the files, from now on. The monotonic clock is not affected. */
  setWallOffset(offsetMs: number): void {
    this.#wallOffsetMs = offsetMs;
    this.disk.wallOffsetMs = offsetMs;
  }

  /**
   * Makes the wall clock fast by this many parts per million, counted from the start; negative: slow. The monotonic
   * clock is not affected.
   */
  setWallDrift(partsPerMillion: number): void {
    this.#wallDrift = partsPerMillion / 1e6;
  }

  #end(silent: boolean): void {
    if (!this.#process.alive) return;
    this.#process.end();
    this.#surroundings.network.onProcessEnded(this.#process, silent);
  }

  #start(): [SimulatedProcess, Runtime] {
    this.#lives++;
    const process = new SimulatedProcess(this.name, this.#loop);
    const time = {
      clock: new SimulatedClock(
        this.#loop,
        this.#loop.nowMs,
        () => this.#wallOffsetMs + this.#wallDrift * this.#loop.nowMs,
      ),
      timers: new SimulatedTimers(process),
    };
    const runtime: Runtime = {
      ...time,
      random: this.#random.fork(`life-${this.#lives}`),
      disk: new ProcessDisk(this.disk, process, this.descriptors),
      stores: new ProcessStores(this.disk, process),
      ...this.#surroundings.network.networkOf(process, time),
      workers: simulatedWorkers(process, this.#random.fork(`workers-${this.#lives}`), this.workers),
      pbkdf2: pbkdf2Sync,
      openObjectStore: (url) =>
        new GuardedStore(parseStoreUrl(url), this.#surroundings.bucket(url).backendOf(process), runtime.timers),
    };
    return [process, runtime];
  }
}
