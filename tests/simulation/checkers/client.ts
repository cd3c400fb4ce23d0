import type { History, HistoryListener, Polled, Send } from '../swarm/history.ts';
import { require } from '../swarm/violation.ts';
import type { World } from '../swarm/world.ts';
import type { PartitionTruth, Truth } from './truth.ts';

/** The consumer's next offset is not known yet. */
const anywhere = -1;

/** The facts that clients have observed about one partition through acks, polls and ListOffsets. */
interface Seen {
  readonly name: string;
  /** The send whose value is at each offset, by all acks and polls so far (C2, C8). */
  readonly values: (Send | undefined)[];
  /** By consumer: the next offset (C7). */
  readonly positions: Map<string, number>;
  /** By client: the last response to a ListOffsets request for the latest offset, and its arrival time (C10). */
  readonly latest: Map<string, { readonly offset: number; readonly answeredMs: number }>;
  /** The acks that had a higher offset than all earlier acks (C14). */
  readonly highestAcks: Send[];
}

/** Checks C1–C10 and C14 on each response as clients receive it, and C1, C5 and C6 again on the complete history. */
export class ClientChecker implements HistoryListener {
  readonly #world: World;
  readonly #history: History;
  readonly #truth: Truth;
  readonly #seen = new Map<string, Seen[]>();
  /** Offsets of the records of idempotent producers (C4). */
  readonly #places = new Map<Send, number>();

  constructor(world: World, history: History, truth: Truth) {
    this.#world = world;
    this.#history = history;
    this.#truth = truth;
    history.listen(this);
  }

  acked(send: Send): void {
    // A retry of a batch that the broker no longer remembers is acknowledged without an offset (row 42). It must be
    // found once.
    if (send.offset === -1 && this.#isIdempotent(send)) return;
    require(send.offset >= 0, 'C1', () => `${nameOf(send)} was acknowledged at ${send.offset}`);
    const seen = this.#of(send.topic, send.partition);
    this.#sees(send, seen, send.offset, 'its ack');
    if (send.offset > (seen.highestAcks.at(-1)?.offset ?? -1)) seen.highestAcks.push(send);
    const committed = this.#truthOf(send.topic, send.partition).highWatermark;
    require(send.offset < committed, 'C1', () =>
      `${nameOf(send)} was acknowledged at ${send.offset}; the high watermark is ${committed}`);
  }

  polled({ consumer, topic, partition, offset, value, leaderEpoch }: Polled): void {
    const seen = this.#of(topic, partition);
    const { name, positions } = seen;
    const send = this.#history.senderOf(value);
    require(send !== undefined, 'C3', () => `${consumer} read at ${offset} of ${name} a record that was never sent`);
    require(send.outcome !== 'refused', 'C3', () =>
      `${consumer} read ${nameOf(send)}, whose send had failed: ${send.error}`);
    require(send.topic === topic && send.partition === partition, 'C3', () =>
      `${consumer} read ${nameOf(send)} in ${name}`);
    this.#sees(send, seen, offset, consumer);
    const truth = this.#truthOf(topic, partition);
    const committed = truth.highWatermark;
    require(offset < committed, 'C9', () =>
      `${consumer} read ${offset} of ${name}, the high watermark is ${committed}`);
    const batch = truth.at(offset);
    require(batch?.leaderEpoch === leaderEpoch, 'C9', () =>
      `${consumer} read ${offset} of ${name} in epoch ${leaderEpoch}; the committed batch has epoch ${batch?.leaderEpoch}`);
    const expected = positions.get(consumer) ?? 0;
    require(offset === expected || expected === anywhere, 'C7', () =>
      `${consumer} read ${offset} of ${name} after ${expected - 1}`);
    positions.set(consumer, offset + 1);
  }

  assigned(consumer: string, topic: string, partition: number): void {
    this.#of(topic, partition).positions.set(consumer, anywhere);
  }

  latestOffset(client: string, topic: string, partition: number, offset: number, invokedMs: number): void {
    const { latest, highestAcks } = this.#of(topic, partition);
    const before = latest.get(client);
    require(before === undefined || before.answeredMs > invokedMs || offset >= before.offset, 'C10', () =>
      `${client} got ${offset} as the latest offset of ${topic}-${partition} after ${before?.offset}`);
    const acked = highestAcks.findLast(({ answeredMs }) => answeredMs < invokedMs)?.offset ?? -1;
    require(offset > acked, 'C14', () =>
      `${client} got ${offset} as the latest offset of ${topic}-${partition} after the ack of ${acked}`);
    const committed = this.#truthOf(topic, partition).highWatermark;
    require(offset <= committed, 'C10', () =>
      `${client} got ${offset} as the latest offset of ${topic}-${partition}, the high watermark is ${committed}`);
    if (before === undefined || offset > before.offset) {
      latest.set(client, { offset, answeredMs: this.#world.sim.nowMs });
    }
  }

  /** The next offset that the consumer will read. */
  positionOf(consumer: string, topic: string, partition: number): number {
    return this.#of(topic, partition).positions.get(consumer) ?? 0;
  }

  /** Checks C1, C5 and C6 once `reader` has read all partitions to their ends. */
  atEnd(reader: string): void {
    const byPartition = new Map<string, Send[]>();
    for (const send of this.#history.all()) {
      if (send.outcome !== 'acked') continue;
      const name = `${send.topic}-${send.partition}`;
      if (send.offset < 0) {
        require(this.#places.has(send), 'C1', () => `${nameOf(send)} was acknowledged, but is in no log`);
        continue;
      }
      // The reader has read every offset below its position, and C2 compared each record with its ack.
      require(send.offset < this.positionOf(reader, send.topic, send.partition), 'C1', () =>
        `${nameOf(send)} at ${send.offset} is lost: the log was read only up to ${this.positionOf(reader, send.topic, send.partition)}`);
      const sends = byPartition.get(name) ?? [];
      byPartition.set(name, sends);
      sends.push(send);
    }
    for (const sends of byPartition.values()) {
      checkProducerOrder(sends);
      checkRealTimeOrder(sends);
    }
  }

  #sees(send: Send, { name, values }: Seen, offset: number, by: string): void {
    const known = values[offset];
    require(known === undefined || known === send, 'C2', () =>
      `${by}: ${nameOf(send)} at ${offset} of ${name}, where ${known && nameOf(known)} was seen`);
    values[offset] = send;
    // C4: without idempotence a retry may append a record again.
    if (!this.#isIdempotent(send)) return;
    const place = this.#places.get(send);
    require(place === undefined || place === offset, 'C4', () =>
      `${by}: ${nameOf(send)} is at ${offset} of ${name} and at ${place}`);
    this.#places.set(send, offset);
  }

  #isIdempotent(send: Send): boolean {
    return this.#world.parameters.producers[send.producer - 1]?.isIdempotent ?? false;
  }

  #of(topic: string, partition: number): Seen {
    let partitions = this.#seen.get(topic);
    if (partitions === undefined) {
      partitions = [];
      this.#seen.set(topic, partitions);
    }
    const name = `${topic}-${partition}`;
    partitions[partition] ??= { name, values: [], positions: new Map(), latest: new Map(), highestAcks: [] };
    return partitions[partition];
  }

  #truthOf(topic: string, partition: number): PartitionTruth {
    return this.#truth.of(this.#world.control.topicIdOf(topic) ?? '', partition, topic);
  }
}

/** C5: acknowledged sends of one producer to one partition have offsets in the order of sending. */
function checkProducerOrder(sends: readonly Send[]): void {
  const last = new Map<number, Send>();
  for (const send of [...sends].sort((a, b) => a.producer - b.producer || a.number - b.number)) {
    const before = last.get(send.producer);
    require(before === undefined || before.offset < send.offset, 'C5', () =>
      `${nameOf(send)} at ${send.offset}, sent after ${before && nameOf(before)} at ${before?.offset}`);
    last.set(send.producer, send);
  }
}

/** C6: a send that was acknowledged before another started has the smaller offset. */
function checkRealTimeOrder(sends: readonly Send[]): void {
  const byAck = [...sends].sort((a, b) => a.answeredMs - b.answeredMs);
  let ackIndex = 0;
  let largest: Send | undefined;
  for (const send of [...sends].sort((a, b) => a.invokedMs - b.invokedMs)) {
    for (let next = byAck[ackIndex]; next !== undefined && next.answeredMs < send.invokedMs; next = byAck[++ackIndex]) {
      if (largest === undefined || next.offset > largest.offset) largest = next;
    }
    const before = largest;
    require(before === undefined || before.offset < send.offset, 'C6', () =>
      `${nameOf(send)} at ${send.offset}, sent after the ack of ${before && nameOf(before)} at ${before?.offset}`);
  }
}

function nameOf(send: Send): string {
  return `p${send.producer}/${send.number} to ${send.topic}-${send.partition}`;
}
