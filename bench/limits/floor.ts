import { type ChildProcess, fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { emptySample, recordBytes, type Sample, type Workload } from '../load/workloads.ts';

const batch = randomBytes(1 << 20);
/** The default `buffer.memory` of a producer. */
const maxBytesInFlight = 32 << 20;

/**
 * The least that a replicated, synced log costs in Node on this machine. A leader and two followers each compute a
 * CRC32C, write and sync, and the leader answers when all three have done so. There is no protocol, no index, no
 * handling of failures and no consumer, so it is a limit to compare with and not a design.
 */
export class Floor implements AsyncDisposable {
  readonly pid = process.pid;
  readonly #directory = mkdtempSync(join(tmpdir(), 'naru-floor-'));
  readonly #nodes: ChildProcess[] = [];
  #socket: Socket | undefined;
  #sent = 0;
  #acknowledged = 0;
  #sample = emptySample();
  #timer: NodeJS.Timeout | undefined;
  #onAcknowledged = (): void => {};
  /** Rejects when a node exits, so that a load does not wait for it forever. */
  readonly #failure = Promise.withResolvers<never>();

  /** Starts the nodes and their load. Of the workload, only the rate applies. */
  static async start({ rate }: Workload): Promise<Floor> {
    const floor = new Floor();
    floor.#failure.promise.catch(() => {});
    try {
      await floor.#connect();
      if (rate === 0) floor.#produce();
      else floor.#producePaced(rate);
      return floor;
    } catch (error) {
      await floor[Symbol.asyncDispose]();
      throw error;
    }
  }

  get pids(): readonly number[] {
    return this.#nodes.map(({ pid }) => pid as number);
  }

  sample(): Promise<Sample> {
    const sample = { ...this.#sample, consumed: Number.NaN };
    this.#sample = emptySample();
    return Promise.race([this.#failure.promise, sample]);
  }

  #produce(): void {
    this.#onAcknowledged = () => {
      while (this.#sent - this.#acknowledged < maxBytesInFlight) this.#send(batch);
    };
    this.#onAcknowledged();
  }

  #producePaced(rate: number): void {
    const startMs = performance.now();
    const lateMs = (bytes: number): number => performance.now() - startMs - (1_000 * bytes) / recordBytes / rate;
    this.#timer = setInterval(() => {
      const due = Math.ceil((lateMs(this.#sent) * rate) / 1_000);
      if (due > 0) this.#send(batch.subarray(0, due * recordBytes));
    }, 1);
    let counted = 0;
    this.#onAcknowledged = () => {
      for (; counted + recordBytes <= this.#acknowledged; counted += recordBytes)
        this.#sample.latencies.push(1_000 * lateMs(counted));
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#timer);
    this.#socket?.destroy();
    await Promise.all(this.#nodes.map((node) => node.kill() && once(node, 'exit')));
    rmSync(this.#directory, { recursive: true, force: true });
  }

  async #connect(): Promise<void> {
    const port = await this.#startNode('leader');
    for (const name of ['follower-1', 'follower-2']) await this.#startNode(name, String(port));
    this.#socket = connect({ host: '127.0.0.1', port, noDelay: true });
    this.#socket.on('error', this.#failure.reject).on('data', (data: Buffer) => {
      const bytes = data.readDoubleLE(data.length - 8);
      this.#sample.acknowledged += (bytes - this.#acknowledged) / recordBytes;
      this.#acknowledged = bytes;
      this.#onAcknowledged();
    });
    await once(this.#socket, 'connect');
  }

  /** Resolves with the leader's port when the node is ready. */
  async #startNode(name: string, ...argv: string[]): Promise<number> {
    const node = fork(join(import.meta.dirname, 'floor-node.ts'), [join(this.#directory, name), ...argv]);
    this.#nodes.push(node);
    node.once('exit', () => this.#failure.reject(new Error(`the floor's ${name} has exited`)));
    const [port] = await Promise.race([once(node, 'message'), this.#failure.promise]);
    return port;
  }

  #send(bytes: Buffer): void {
    this.#sent += bytes.length;
    this.#socket?.write(bytes);
  }
}
