import { assert } from '../assert.ts';
import { poisonReleasedBytes } from '../buffer-pool.ts';
import { parseStoreUrl } from '../object-store/location.ts';
import { SimulatedBucket } from './bucket.ts';
import { type DiskTimes, diskTimesDefault, SimulatedDisk } from './disk.ts';
import { EventLoop } from './event-loop.ts';
import { networkDelayDefault, SimulatedNetwork } from './network.ts';
import { SimulatedNode } from './node.ts';
import { type Delay, SeededRandom } from './seeded-random.ts';
import { Trace } from './trace.ts';

export interface SimulationOptions {
  /** The same seed and the same code give the same run, event for event. */
  readonly seed: number | string;
  /** Delay in one direction between two hosts, unless `network.setDelay` changes it. */
  readonly networkDelay?: Delay;
  readonly diskTimes?: DiskTimes;
  /** Number of trace lines to keep for reading; default 0. */
  readonly traceLinesMax?: number;
}

/** Default limit of `complete` and `runUntil` in virtual time. */
const limitMsDefault = 60_000;

/** The condition was not met within the given virtual time. */
export class SimulationTimeout extends Error {
  override readonly name = 'SimulationTimeout';
}

/** A simulation in which every event is determined by the seed and the test. Created by `createSimulation`. */
export class Simulation {
  readonly seed: number | string;
  /** Random numbers for fault schedules and workloads. */
  readonly random: SeededRandom;
  readonly network: SimulatedNetwork;
  readonly #root: SeededRandom;
  readonly #loop: EventLoop;
  readonly #trace: Trace;
  readonly #diskTimes: DiskTimes;
  readonly #nodes = new Map<string, SimulatedNode>();
  readonly #buckets = new Map<string, SimulatedBucket>();

  constructor(options: SimulationOptions) {
    poisonReleasedBytes();
    this.seed = options.seed;
    this.#root = new SeededRandom(String(options.seed));
    this.random = this.#root.fork('script');
    this.#trace = new Trace(options.traceLinesMax ?? 0);
    this.#loop = new EventLoop(this.#trace);
    this.#diskTimes = options.diskTimes ?? diskTimesDefault;
    this.network = new SimulatedNetwork(
      this.#loop,
      this.#root.fork('network'),
      options.networkDelay ?? networkDelayDefault,
    );
  }

  /** Adds a machine with a running process. `name` is also its host name. */
  addNode(name: string): SimulatedNode {
    assert(!this.#nodes.has(name), `node ${name} already exists`);
    const random = this.#root.fork(`node ${name}`);
    const disk = new SimulatedDisk(this.#loop, random.fork('disk'), this.#diskTimes);
    this.network.addHost(name);
    const node = new SimulatedNode(name, this.#loop, this, disk, random);
    this.#nodes.set(name, node);
    return node;
  }

  /**
   * Gives each of two machines the name of the other, as when a machine is replaced under its name. New connections to
   * a name reach the other machine. Each machine keeps its process, disk, open connections and faults.
   */
  exchangeNames(a: SimulatedNode, b: SimulatedNode): void {
    const [nameOfA, nameOfB] = [a.name, b.name];
    this.network.exchangeNames(nameOfA, nameOfB);
    a.rename(nameOfB);
    b.rename(nameOfA);
    this.#nodes.set(a.name, a).set(b.name, b);
  }

  /** The object store that nodes reach at `url`, which is empty at first. */
  bucket(url: string): SimulatedBucket {
    const location = parseStoreUrl(url);
    const name = [location.endpoint, location.bucket, location.path].join(' ');
    const bucket = this.#buckets.get(name) ?? new SimulatedBucket(this.#loop, this.#root.fork(`bucket ${name}`));
    this.#buckets.set(name, bucket);
    return bucket;
  }

  get nodes(): readonly SimulatedNode[] {
    return [...this.#nodes.values()];
  }

  /** Virtual milliseconds since the start. */
  get nowMs(): number {
    return this.#loop.nowMs;
  }

  /** Number of events so far. */
  get eventCount(): number {
    return this.#loop.eventCount;
  }

  /** Lets virtual time pass. Rejects with the error of a check or an event. */
  async runFor(durationMs: number): Promise<void> {
    await this.#loop.run(durationMs, () => false);
  }

  /**
   * Runs until `predicate`, checked after every event, returns true. Fails with `SimulationTimeout` after `limitMs`.
   */
  async runUntil(predicate: () => boolean, limitMs = limitMsDefault): Promise<void> {
    if (await this.#loop.run(limitMs, predicate)) return;
    throw new SimulationTimeout(
      `seed ${this.seed}: condition not met within ${limitMs} ms of virtual time: ${predicate}`,
    );
  }

  /** Runs until the promise settles and returns its value or throws its error. */
  async complete<Value>(promise: Promise<Value>, limitMs = limitMsDefault): Promise<Value> {
    let settled = false;
    const settle = (): void => {
      settled = true;
    };
    promise.then(settle, settle);
    if (await this.#loop.run(limitMs, () => settled)) return promise;
    throw new SimulationTimeout(`seed ${this.seed}: the promise did not settle within ${limitMs} ms of virtual time`);
  }

  /**
   * A process exited during the last event. An uncaught error may come from its remaining code, and is then
   * meaningless.
   */
  get hasGhost(): boolean {
    return this.#loop.hasGhost;
  }

  /** Runs `action` after `delayMs`, regardless of crashed nodes. */
  at(delayMs: number, action: () => void): void {
    this.#loop.schedule(delayMs, undefined, action);
  }

  /**
   * Calls `check` after every event, when all its promises are settled; an error that it throws ends the run. For
   * invariants. `host` is the only machine whose code ran, or undefined if the script acted, possibly on any machine.
   */
  afterEvent(check: (host: string | undefined) => void): void {
    this.#loop.afterEvent(check);
  }

  /** Adds a line to the trace. */
  trace(line: string): void {
    this.#trace.add(this.#loop.nowMs, line);
  }

  /** A hash of the run so far: time and order of every event, and every trace line. */
  get traceHash(): string {
    return this.#trace.hash;
  }

  /** The last `traceLinesMax` lines. */
  get traceLines(): readonly string[] {
    return this.#trace.lines;
  }
}

export function createSimulation(options: SimulationOptions): Simulation {
  return new Simulation(options);
}
