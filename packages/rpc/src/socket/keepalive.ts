import type { Timer, Timers } from '@naru/runtime';

interface Pinged {
  readonly isClosed: boolean;
  ping(): void;
}

interface Socket {
  readonly bytesRead: number;
  readonly bytesWritten: number;
  destroy(): void;
}

/** An interval with this much received data, and less than this share of it in return, is part of a download. */
const download = { bytesMin: 16_384, returnedShare: 0.01 } as const;

/**
 * Detects a peer that disappeared without closing the connection, for example after a power loss or a network
 * partition. Sends a ping after `intervalMs` without received data, and destroys the connection if nothing arrives in
 * another interval.
 */
export class Keepalive {
  readonly #session: Pinged;
  readonly #socket: Socket;
  readonly #timers: Timers;
  readonly #intervalMs: number;
  readonly #onTick: () => void;
  #timer: Timer | undefined;
  #bytesSeen = 0;
  #writtenSeen = 0;
  #pinged = false;

  constructor(session: Pinged, socket: Socket, timers: Timers, intervalMs: number, onTick: () => void = () => {}) {
    this.#session = session;
    this.#socket = socket;
    this.#timers = timers;
    this.#intervalMs = intervalMs;
    this.#onTick = onTick;
    if (intervalMs > 0) this.#arm();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #arm(): void {
    this.#timer = this.#timers.after(this.#intervalMs, () => this.#check());
  }

  #check(): void {
    if (this.#session.isClosed) return;
    const readBytes = this.#socket.bytesRead - this.#bytesSeen;
    const writtenBytes = this.#socket.bytesWritten - this.#writtenSeen;
    this.#bytesSeen += readBytes;
    this.#writtenSeen += writtenBytes;
    if (readBytes > 0) {
      // The peer's own ping waits behind its data, so on a narrow link it would take this side for dead.
      if (readBytes >= download.bytesMin && writtenBytes < download.returnedShare * readBytes) this.#session.ping();
      this.#pinged = false;
    } else if (this.#pinged) {
      this.#socket.destroy();
      return;
    } else {
      this.#pinged = true;
      // The next check detects the response by the number of bytes read.
      this.#session.ping();
    }
    this.#arm();
    this.#onTick();
  }
}
