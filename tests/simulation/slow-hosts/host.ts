import type { Broker } from '@naru/broker';
import { type Disk, type DiskFile, type Runtime, sleep } from '@naru/runtime';
import type { SimulatedNode, Simulation } from '@naru/runtime/simulated';

const periodMs = 100;
/** A broker that wants more than this does the rest of its work in long turns of its event loop. */
const smoothCores = 0.4;
const turnBytes = 2 ** 20;
/** The wait of a packet in the queue of a saturated link. */
const queueMs = 60;
export const networkDelay = { minMs: 0.1, meanMs: 0.3 };

/** The machine of a broker. Unlike that of the other simulations, it becomes slower under load. */
export class Host {
  readonly id: number;
  readonly node: SimulatedNode;
  broker: Broker | undefined;
  diskBytesPerMs = 125_000;
  linkBytesPerMs = Number.POSITIVE_INFINITY;
  /** Whether the page cache holds the records that are read. */
  isCached = false;
  addedSyncMs = 0;
  addedReadMs = 0;
  limitCores = 1;
  /** The share of the time in which the host runs at all. */
  runningShare = 1;
  demandCores: () => number = () => 0.05;
  readonly #sim: Simulation;
  #diskFreeAtMs = 0;
  #sentBytes: number[] = [];
  #cpu = { atMs: 0, totalMs: 0, cores: 0 };

  constructor(sim: Simulation, id: number) {
    this.id = id;
    this.#sim = sim;
    this.node = sim.addNode(`b${id}`);
    // Hosts that paused at the same moments would never see each other's pauses.
    sim.at(31 * id, this.#period);
  }

  get runtime(): Runtime {
    const { runtime } = this.node;
    const open: Disk['open'] = async (...all) => this.#limited(await runtime.disk.open(...all));
    const openNow: Disk['openNow'] = (...all) => this.#limited(runtime.disk.openNow(...all));
    const syncDirectory = (path: string) => this.#sync(0).then(() => runtime.disk.syncDirectory(path));
    return { ...runtime, disk: overlaid(runtime.disk, { open, openNow, syncDirectory }) };
  }

  readonly cpuMs = (): number => this.#cpu.totalMs + this.#cpu.cores * (this.#sim.nowMs - this.#cpu.atMs);

  /** The files of Linux that `ProcessorMeter` reads. */
  readonly readSystemFile = (path: string): string => {
    if (path.endsWith('cpu.max')) return `${1e5 * this.limitCores} 100000`;
    return path.endsWith('schedstat') ? `${1e6 * this.cpuMs()} 0` : '';
  };

  readonly #period = (): void => {
    const sim = this.#sim;
    const demand = this.demandCores();
    const cores = this.runningShare * Math.min(demand, this.limitCores);
    this.#cpu = { atMs: sim.nowMs, totalMs: this.cpuMs(), cores };
    const pausedShare = Math.max(demand - smoothCores, demand > this.limitCores ? 1 - this.limitCores : 0);
    // A whole pause could cover each moment in which a starved host runs, and would freeze it.
    const pauseMs = periodMs * pausedShare * this.runningShare;
    if (pauseMs > 0) {
      this.node.pause();
      sim.at(pauseMs, () => this.node.resume());
    }
    if (Number.isFinite(this.linkBytesPerMs)) this.#queuePackets();
    sim.at(periodMs, this.#period);
  };

  #queuePackets(): void {
    const total = this.broker?.replicas.traffic.all.bytesOut.value ?? 0;
    this.#sentBytes = [...this.#sentBytes.slice(-3), total];
    const isFull = total - (this.#sentBytes[0] ?? 0) > 3 * periodMs * this.linkBytesPerMs;
    const delay = isFull ? { minMs: queueMs, meanMs: queueMs + 1 } : networkDelay;
    for (const { name } of this.#sim.nodes)
      if (name !== this.node.name) this.#sim.network.setDelay(this.node.name, name, delay, { oneWay: true });
  }

  #limited(file: DiskFile): DiskFile {
    let dirtyBytes = 0;
    return overlaid(file, {
      append: (chunks) => {
        for (const { length } of chunks) dirtyBytes += length;
        file.append(chunks);
      },
      sync: async () => {
        const bytes = dirtyBytes;
        dirtyBytes = 0;
        await Promise.all([file.sync(), this.#sync(bytes)]);
      },
      read: async (...all) => {
        const bytes = await file.read(...all);
        if (!this.isCached) await this.#transfer(bytes.length, this.addedReadMs);
        return bytes;
      },
    });
  }

  #sync(bytes: number): Promise<void> {
    return this.#transfer(bytes, this.addedSyncMs + 1);
  }

  /** A large transfer queues in turns, so that others can pass between them. */
  async #transfer(bytes: number, addedMs: number): Promise<void> {
    const { timers } = this.node.runtime;
    for (let left = bytes; left >= 0; left -= turnBytes) {
      const { nowMs } = this.#sim;
      this.#diskFreeAtMs = Math.max(this.#diskFreeAtMs, nowMs) + Math.min(left, turnBytes) / this.diskBytesPerMs;
      await sleep(timers, this.#diskFreeAtMs - nowMs + (left < turnBytes ? addedMs : 0));
    }
  }
}

function overlaid<Target extends object>(target: Target, changes: Partial<Target>): Target {
  return new Proxy(target, {
    get(_, name) {
      const value = changes[name as keyof Target] ?? target[name as keyof Target];
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}
