import type { Clock, Timers } from '../clock.ts';
import { ConnectionShare } from './connection-share.ts';
import { FileShare } from './file-share.ts';

/**
 * The division of the open file limit. The remainder is a reserve for Node itself, LevelDB and outgoing connections.
 */
export interface DescriptorShares {
  /** Segments, checkpoints and other files. */
  readonly files: number;
  /** Connections of clients. */
  readonly clients: number;
  /** Additional accepted connections, which a broker reserves for other brokers. */
  readonly peers: number;
  /** Connections of the HTTP port. */
  readonly http: number;
}

/** A shortage is reported for this long after its last occurrence, milliseconds. */
const shortageMs = 5_000;

export function sharesOf(limit: number): DescriptorShares {
  const part = (divisor: number, max: number): number => Math.max(4, Math.min(max, Math.floor(limit / divisor)));
  const reserve = 48 + part(8, 2_048);
  const files = part(4, Number.MAX_SAFE_INTEGER);
  const peers = part(16, 1_024);
  const http = part(16, 128);
  return { files, peers, http, clients: Math.max(4, limit - reserve - files - peers - http) };
}

/**
 * The file descriptors of one process. Each purpose has a separate share, so that one purpose cannot starve another.
 */
export class DescriptorBudget {
  readonly files: FileShare;
  /** Connections of clients and of other nodes. */
  readonly listeners: ConnectionShare;
  readonly http: ConnectionShare;
  readonly #clock: Clock;
  #limit: number;
  #shares: DescriptorShares;
  #refusedCount = 0;
  #shortage: { readonly text: string; readonly atMs: number } | undefined;

  constructor(limit: number, { clock, timers }: { readonly clock: Clock; readonly timers: Timers }) {
    this.#clock = clock;
    this.#limit = limit;
    this.#shares = sharesOf(limit);
    this.files = new FileShare(
      () => this.#shares.files,
      timers,
      (cause) => this.#noteShortage(`disk operations are delayed: ${cause}`),
    );
    this.listeners = new ConnectionShare(
      () => this.#shares.clients + this.#shares.peers,
      () => this.noteRefusal(),
    );
    this.http = new ConnectionShare(
      () => this.#shares.http,
      () => this.noteRefusal(`the HTTP port has exhausted its ${this.#shares.http} file descriptors`),
    );
  }

  get limit(): number {
    return this.#limit;
  }

  /** Files are closed to meet a lower limit. Connections stay open. */
  set limit(limit: number) {
    this.#limit = limit;
    this.#shares = sharesOf(limit);
    this.files.balance();
  }

  get shares(): DescriptorShares {
    return this.#shares;
  }

  /** The number of connections that were rejected or closed for lack of descriptors. */
  get refusedCount(): number {
    return this.#refusedCount;
  }

  /** The cause of the current shortage and its fix, or undefined if there is no shortage. */
  get trouble(): string | undefined {
    const shortage = this.#shortage;
    if (shortage === undefined || this.#clock.monotonicMs() - shortage.atMs >= shortageMs) return undefined;
    const fix = 'raise it (ulimit -n, LimitNOFILE, max.open.files) or close connections';
    return `${shortage.text}; the limit of open files is ${this.#limit}: ${fix}`;
  }

  /** Counts a connection that is rejected or closed for lack of descriptors. */
  noteRefusal(cause = 'clients have exhausted their share of the file descriptors'): void {
    this.#refusedCount++;
    this.#noteShortage(`connections are refused: ${cause}`);
  }

  #noteShortage(text: string): void {
    this.#shortage = { text, atMs: this.#clock.monotonicMs() };
  }
}
