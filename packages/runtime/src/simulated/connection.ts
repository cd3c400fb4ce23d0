import { poisonByte, releaseAll, retainAll } from '../buffer-pool.ts';
import {
  type Address,
  type Connection,
  type ConnectionHandler,
  connectionHighWaterMarkBytes,
  NetworkError,
} from '../network.ts';
import type { PeerCertificate } from '../tls.ts';
import type { Packet, Pipe } from './pipe.ts';
import type { SimulatedProcess } from './process.ts';
import type { SeededRandom } from './seeded-random.ts';

/** Bytes that the system buffers of both sides hold before `write` accumulates pending bytes. */
const systemBufferBytes = 131_072;

/**
 * Probability that bytes that were written together arrive in two pieces, because a stream has no message boundaries.
 */
const splitProbability = 0.05;

/** Parts of the simulation that one end of a connection uses. */
export interface EndOptions {
  readonly process: SimulatedProcess;
  readonly remote: Address;
  readonly peer: PeerCertificate | undefined;
  readonly outgoing: Pipe;
  readonly incoming: Pipe;
  readonly random: SeededRandom;
}

type State =
  /** Both directions are open. */
  | 'open'
  /** This end has closed its direction, but the peer has not. */
  | 'ending'
  | 'closed';

export class SimulatedConnection implements Connection {
  readonly remote: Address;
  readonly peer: PeerCertificate | undefined;
  readonly process: SimulatedProcess;
  readonly #outgoing: Pipe;
  readonly #incoming: Pipe;
  readonly #random: SeededRandom;
  readonly #onClosed: () => void;
  #handler: ConnectionHandler | undefined;
  #state: State = 'open';
  #paused = false;
  /** Received packets that wait for a handler or for `resume`. */
  #received: Packet[] = [];
  #needsDrain = false;
  #closeError: NetworkError | undefined;
  /** The connection is closed, but the handler has not been notified yet. */
  #isCloseUnreported = false;
  /** The machine of this end has lost power. It sends nothing, not even a reset. */
  #silent = false;

  constructor(options: EndOptions, onClosed: () => void) {
    this.remote = options.remote;
    this.peer = options.peer;
    this.process = options.process;
    this.#outgoing = options.outgoing;
    this.#incoming = options.incoming;
    this.#random = options.random;
    this.#onClosed = onClosed;
    this.#incoming.onArrival = (packet) => this.#arrive(packet);
    this.#outgoing.onAcknowledge = () => this.#drain();
  }

  handle(handler: ConnectionHandler): void {
    this.#handler = handler;
    this.#laterIfAlive(() => {
      this.#deliverReceived();
      this.#notifyClosed();
    });
  }

  write(chunks: readonly Uint8Array[]): boolean {
    if (this.#state !== 'open' || !this.process.alive) return false;
    let bytes = 0;
    for (const chunk of chunks) bytes += chunk.length;
    if (bytes > 0) {
      retainAll(chunks);
      this.#outgoing.sendData(chunks, bytes);
    }
    this.#needsDrain ||= this.pendingBytes >= connectionHighWaterMarkBytes;
    return !this.#needsDrain;
  }

  get pendingBytes(): number {
    return Math.max(0, this.#outgoing.unacknowledgedBytes - systemBufferBytes);
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    this.#laterIfAlive(() => this.#deliverReceived());
  }

  end(): void {
    if (this.#state !== 'open' || !this.process.alive) return;
    this.#state = 'ending';
    this.#outgoing.sendEnd();
  }

  destroy(): void {
    if (this.process.alive) this.#reset(new NetworkError('closed', 'the connection was closed from this side'));
  }

  /** @internal For fault injection: resets the connection at both ends. */
  resetBothEnds(): void {
    this.#reset(new NetworkError('reset', 'the connection was reset'));
  }

  /**
   * @internal The process has exited. Its operating system resets the connection, unless the machine has also lost
   * power (`silent`).
   */
  onProcessEnded(silent: boolean): void {
    if (this.#state === 'closed') return;
    this.#silent = silent;
    if (silent) this.#close(undefined);
    else this.#reset(undefined);
  }

  /**
   * @internal The machine has restarted and does not know this connection, so it responds with a reset to anything that
   * the peer has sent.
   */
  onPowerRestored(): void {
    if (!this.#silent) return;
    this.#silent = false;
    if (this.#incoming.unacknowledgedBytes > 0) this.#outgoing.sendReset();
  }

  #reset(error: NetworkError | undefined): void {
    if (this.#state === 'closed') return;
    // Written data may or may not have been sent before the reset.
    this.#outgoing.sendReset(this.#random.chance(0.5));
    this.#close(error);
  }

  #arrive(packet: Packet): void {
    if (this.#silent) return;
    if (this.#state === 'closed') {
      if (packet.kind === 'data' && !this.process.alive) this.#outgoing.sendReset();
      return;
    }
    if (packet.kind === 'reset') {
      this.#received = [];
      this.#close(new NetworkError('reset', 'the connection was reset'));
      return;
    }
    this.#received.push(packet);
    if (this.process.paused) this.#laterIfAlive(() => this.#deliverReceived());
    else this.#deliverReceived();
  }

  #deliverReceived(): void {
    while (this.#handler && !this.#paused && this.#state !== 'closed') {
      const packet = this.#received.shift();
      if (packet === undefined) return;
      if (packet.kind === 'data') this.#deliver(packet.chunks, packet.bytes);
      else this.#otherSideEnded();
    }
  }

  /**
   * The bytes are copied only on delivery. This exposes a sender that modifies bytes after `write`, and allows the
   * receiver to modify its copy.
   */
  #deliver(chunks: readonly Uint8Array[], length: number): void {
    const bytes = Buffer.concat(chunks, length);
    releaseAll(chunks);
    const isSplit = length > 1 && this.#random.chance(splitProbability);
    const cut = isSplit ? 1 + this.#random.nextInt(length - 1) : length;
    if (cut < length) this.#received.unshift({ kind: 'data', chunks: [bytes.subarray(cut)], bytes: length - cut });
    this.#incoming.acknowledge(cut);
    const handler = this.#handler;
    handler?.onData(cut < length ? bytes.subarray(0, cut) : bytes);
    if (handler?.borrowsData) bytes.fill(poisonByte, 0, cut);
  }

  #drain(): void {
    if (!this.#needsDrain || this.pendingBytes > 0) return;
    this.#needsDrain = false;
    this.#laterIfAlive(() => {
      if (this.#state === 'open') this.#handler?.onDrain?.();
    });
  }

  #otherSideEnded(): void {
    if (this.#state === 'open') this.#outgoing.sendEnd();
    this.#close(undefined);
  }

  #close(error: NetworkError | undefined): void {
    this.#state = 'closed';
    this.#closeError = error;
    this.#isCloseUnreported = true;
    this.#onClosed();
    this.#laterIfAlive(() => this.#notifyClosed());
  }

  #notifyClosed(): void {
    if (!this.#isCloseUnreported || !this.#handler) return;
    this.#isCloseUnreported = false;
    const handler = this.#handler;
    this.#handler = undefined;
    handler.onClose(this.#closeError);
  }

  /** Schedules an event of the process that owns this end. */
  #laterIfAlive(run: () => void): void {
    if (this.process.alive) this.process.after(0, run);
  }
}
