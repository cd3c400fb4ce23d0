import { releaseAll } from '../buffer-pool.ts';
import type { Bottleneck, Link } from './link.ts';

export type Packet =
  | { readonly kind: 'data'; readonly chunks: Uint8Array[]; bytes: number }
  | { readonly kind: 'end' }
  | { readonly kind: 'reset' };

/** Connections take turns at a bottleneck, each for this time. */
const turnMs = 100;

/** One direction of a connection. Packets arrive in order. */
export class Pipe {
  readonly #link: Link;
  #packets: Packet[] = [];
  /** The packets before the bottleneck. The first one is passing it. */
  readonly #queued: Packet[] = [];
  #lastSentMs = -1;
  #lastArrivalMs = 0;
  #unacknowledgedBytes = 0;
  /** Set by the receiving end. */
  onArrival: (packet: Packet) => void = () => {};
  /** Set by the sending end. */
  onAcknowledge: () => void = () => {};

  constructor(link: Link) {
    this.#link = link;
  }

  /** Bytes that were sent but not read by the program on the other side. */
  get unacknowledgedBytes(): number {
    return this.#unacknowledgedBytes;
  }

  sendData(chunks: readonly Uint8Array[], bytes: number): void {
    this.#unacknowledgedBytes += bytes;
    const last = this.#packets.at(-1);
    if (this.#link.bottleneck !== undefined) {
      this.#send({ kind: 'data', chunks: [Buffer.concat(chunks)], bytes });
      releaseAll(chunks);
    } else if (last?.kind === 'data' && this.#lastSentMs === this.#link.nowMs) {
      last.chunks.push(...chunks);
      last.bytes += bytes;
    } else this.#send({ kind: 'data', chunks: [...chunks], bytes });
  }

  sendEnd(): void {
    this.#send({ kind: 'end' });
  }

  /** With `dropping`, packets in flight are lost. */
  sendReset(dropping = false): void {
    if (dropping) this.#packets = [];
    this.#queued.length = 0;
    this.#transmit({ kind: 'reset' });
  }

  acknowledge(bytes: number): void {
    this.#unacknowledgedBytes -= bytes;
    this.onAcknowledge();
  }

  #send(packet: Packet): void {
    if (this.#link.bottleneck === undefined) this.#transmit(packet);
    else if (this.#queued.push(packet) === 1) this.#pass(packet);
  }

  #pass(first: Packet): void {
    const bytes = Math.ceil(((this.#link.bottleneck as Bottleneck).bytesPerSecond * turnMs) / 1_000);
    let packet = first;
    if (first.kind === 'data' && first.bytes > bytes) {
      const all = first.chunks[0] as Uint8Array;
      packet = { kind: 'data', chunks: [all.subarray(0, bytes)], bytes };
      this.#queued.splice(0, 1, packet, { kind: 'data', chunks: [all.subarray(bytes)], bytes: first.bytes - bytes });
    }
    this.#link.pass(packet.kind === 'data' ? packet.bytes : 0, () => {
      if (this.#queued.shift() === undefined) return;
      this.#transmit(packet);
      if (this.#queued[0] !== undefined) this.#pass(this.#queued[0]);
    });
  }

  #transmit(packet: Packet): void {
    this.#packets.push(packet);
    this.#lastSentMs = this.#link.nowMs;
    // An arrival always takes the first packet, so that packets of a link that stalled and healed cannot overtake each
    // other.
    this.#lastArrivalMs = this.#link.transmit(this.#arrive, this.#lastArrivalMs);
  }

  readonly #arrive = (): void => {
    const [first] = this.#packets;
    if (first?.kind === 'data' && first.bytes > this.#link.packetBytesMax) this.#link.stall(this.#arrive);
    else if (first) this.onArrival(this.#packets.shift() as Packet);
  };
}
