import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { atRate } from '../pace.ts';

const batchBytes = 128 << 10;
const maxBytesInFlight = 4 << 20;

/**
 * The least that a replicated, synced log costs in Node on this machine. A leader and two followers each compute a
 * CRC32C, append and sync, and the leader answers when all three have done so. There is no protocol, no index, no
 * handling of failures and no allocation for records, so it is a limit to compare with and not a design.
 */
export class Floor implements AsyncDisposable {
  readonly #directory = mkdtempSync(join(tmpdir(), 'naru-floor-'));
  readonly #nodes: ChildProcess[] = [];
  #socket: Socket | undefined;
  #sent = 0;
  #acknowledged = 0;
  #onAcknowledged = (): void => {};
  /** Rejects when a node exits, so that a load does not wait for it forever. */
  readonly #failure = Promise.withResolvers<never>();

  static async start(): Promise<Floor> {
    const floor = new Floor();
    floor.#failure.promise.catch(() => {});
    try {
      await floor.#connect();
      return floor;
    } catch (error) {
      await floor[Symbol.asyncDispose]();
      throw error;
    }
  }

  get pids(): readonly number[] {
    return this.#nodes.map(({ pid }) => pid as number);
  }

  /** Writes at least this many bytes at full speed, in batches of 128 KiB. */
  async produce(bytes: number): Promise<void> {
    const batch = Buffer.alloc(batchBytes, 'x');
    const end = this.#sent + bytes;
    await this.#until(() => {
      while (this.#sent < end && this.#sent - this.#acknowledged < maxBytesInFlight) this.#send(batch);
      return this.#acknowledged >= Math.max(end, this.#sent);
    });
  }

  /** Writes single records at a fixed rate. Returns the milliseconds until each was acknowledged. */
  async producePaced(records: number, recordBytes: number, perSecond: number): Promise<number[]> {
    const record = Buffer.alloc(recordBytes, 'x');
    const start = this.#sent;
    const [due, latencies]: [number[], number[]] = [[], []];
    const sending = atRate(records, perSecond, (dueMs) => {
      due.push(dueMs);
      this.#send(record);
    });
    const acknowledging = this.#until(() => {
      while (start + (latencies.length + 1) * recordBytes <= this.#acknowledged)
        latencies.push(performance.now() - (due[latencies.length] as number));
      return latencies.length === records;
    });
    await Promise.all([sending, acknowledging]);
    return latencies;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#socket?.destroy();
    await Promise.all(this.#nodes.map((node) => node.kill() && once(node, 'exit')));
    rmSync(this.#directory, { recursive: true, force: true });
  }

  async #connect(): Promise<void> {
    const port = await this.#startNode('leader');
    for (const name of ['follower-1', 'follower-2']) await this.#startNode(name, String(port));
    this.#socket = connect({ host: '127.0.0.1', port, noDelay: true });
    this.#socket.on('error', this.#failure.reject).on('data', (data: Buffer) => {
      this.#acknowledged = data.readDoubleLE(data.length - 8);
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

  /** Calls `step` now and after each acknowledgement, until it returns true. */
  #until(step: () => boolean): Promise<void> {
    const finished = new Promise<void>((resolve) => {
      this.#onAcknowledged = () => step() && resolve();
      this.#onAcknowledged();
    });
    return Promise.race([finished, this.#failure.promise]);
  }
}
