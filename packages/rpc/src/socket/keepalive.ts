import type { Socket } from 'node:net';
import type { Timer, Timers } from '@naru/runtime';

interface Pinged {
  readonly isClosed: boolean;
  ping(): void;
}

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
    const bytes = this.#socket.bytesRead;
    if (bytes !== this.#bytesSeen) {
      this.#bytesSeen = bytes;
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
