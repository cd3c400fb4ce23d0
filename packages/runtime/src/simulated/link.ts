import type { EventLoop } from './event-loop.ts';
import type { EventOwner } from './event-queue.ts';
import type { Delay, SeededRandom } from './seeded-random.ts';

/** The first retransmission timeouts of Linux. Each further one is twice as long, up to the maximum. */
const retransmitMs = { data: 200, handshake: 1_000, max: 120_000 };

/** A line of limited speed, which several links can share. */
export interface Bottleneck {
  bytesPerSecond: number;
  carriedBytes: number;
  busyUntilMs: number;
}

/**
 * One direction between two hosts. A cut link loses no data. Like TCP, which retransmits, it delays all data until the
 * link is healed. Neither side is notified.
 */
export class Link {
  readonly #loop: EventLoop;
  readonly #random: SeededRandom;
  /** The receiving machine. It accepts packets regardless of the state of its processes. */
  readonly #receiver: EventOwner;
  #cut = false;
  #clogEndsMs = 0;
  #stalled: (() => void)[] = [];
  delay: Delay;
  /** The share of the packets that are lost, and therefore sent again. Below 1. */
  loss = 0;
  /** A larger write stalls its connection until the link is healed, as on a path with a wrong MTU. */
  packetBytesMax = Number.POSITIVE_INFINITY;
  bottleneck: Bottleneck | undefined;
  /** A firewall refuses new connections. */
  rejects = false;

  constructor(loop: EventLoop, random: SeededRandom, delay: Delay, receiver: EventOwner) {
    this.#loop = loop;
    this.#random = random;
    this.#receiver = receiver;
    this.delay = delay;
  }

  get nowMs(): number {
    return this.#loop.nowMs;
  }

  cut(): void {
    this.#cut = true;
  }

  heal(): void {
    this.#cut = false;
    this.rejects = false;
    this.#clogEndsMs = 0;
    this.packetBytesMax = Number.POSITIVE_INFINITY;
    const stalled = this.#stalled;
    this.#stalled = [];
    for (const arrive of stalled) this.transmit(arrive);
  }

  /** Transmits a packet again when the link is healed. */
  stall(arrive: () => void): void {
    this.#stalled.push(arrive);
  }

  /** Delays everything that is sent during the next `durationMs` until the end of that period. */
  clog(durationMs: number): void {
    this.#clogEndsMs = Math.max(this.#clogEndsMs, this.#loop.nowMs + durationMs);
  }

  /** Calls `onPassed` when the bytes have passed the bottleneck, behind those that are already waiting there. */
  pass(bytes: number, onPassed: () => void): void {
    const line = this.bottleneck as Bottleneck;
    line.carriedBytes += bytes;
    line.busyUntilMs = Math.max(line.busyUntilMs, this.nowMs) + (1_000 * bytes) / line.bytesPerSecond;
    this.#loop.schedule(line.busyUntilMs - this.nowMs, this.#receiver, onPassed);
  }

  /** Transmits a SYN, or the response to it. */
  transmitHandshake(arrive: () => void): void {
    this.transmit(arrive, 0, 'handshake');
  }

  /** Calls `arrive` when the packet arrives, not before `notBeforeMs`. Returns the expected time of arrival. */
  transmit(arrive: () => void, notBeforeMs = 0, kind: 'data' | 'handshake' = 'data'): number {
    let sentMs = Math.max(this.#loop.nowMs, this.#clogEndsMs);
    for (let waitMs = retransmitMs[kind]; this.loss > 0 && this.#random.chance(this.loss); waitMs *= 2) {
      sentMs += Math.min(waitMs, retransmitMs.max);
    }
    const arrivalMs = Math.max(sentMs + this.#random.delayMs(this.delay), notBeforeMs);
    this.#loop.schedule(arrivalMs - this.#loop.nowMs, this.#receiver, () => {
      if (this.#cut) this.stall(arrive);
      else arrive();
    });
    return arrivalMs;
  }
}
