/** One record that a producer sent, and the result. */
export interface Send {
  readonly producer: number;
  /** Index among the sends of this producer. */
  readonly number: number;
  readonly topic: string;
  readonly partition: number;
  /** The record's value, which is unique among all sends. */
  readonly payload: Buffer;
  readonly invokedMs: number;
  /**
   * `unknown` while the send is in flight, and permanently after an indefinite error (row 55). `refused`: definitely
   * not written.
   */
  outcome: 'unknown' | 'acked' | 'refused';
  /** The time at which the producer received the result, and the offset of an acknowledged record. */
  answeredMs: number;
  offset: number;
  error: string;
}

export interface Polled {
  readonly consumer: string;
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly value: Uint8Array | null;
  readonly leaderEpoch: number;
}

/** Is notified of everything that clients receive, at the moment they receive it. */
export interface HistoryListener {
  acked(send: Send): void;
  polled(record: Polled): void;
  /** A group member was assigned the partition: its next record may have any offset. */
  assigned(consumer: string, topic: string, partition: number): void;
  /** The response to a ListOffsets request for the latest offset that was sent at `invokedMs`. */
  latestOffset(client: string, topic: string, partition: number, offset: number, invokedMs: number): void;
}

function payloadOf(producer: number, number: number, topic: string, partition: number, bytes: number): Buffer {
  const head = `${producer}/${number}/${topic}/${partition}/`;
  const value = Buffer.allocUnsafe(Math.max(head.length, bytes)).fill(97 + (number % 26));
  value.write(head, 0, 'latin1');
  return value;
}

/** Returns the number that starts at `at`, and where its digits end. */
function readNumber(bytes: Uint8Array, at: number): [number: number, end: number] {
  let [number, end] = [0, at];
  for (let digit = digitAt(bytes, end); digit >= 0 && digit <= 9; digit = digitAt(bytes, ++end)) {
    number = 10 * number + digit;
  }
  return [number, end];
}

const digitAt = (bytes: Uint8Array, at: number): number => (bytes[at] ?? 0) - 48;

/** All sends, by producer and number. */
export class History {
  readonly sends: Send[][] = [];
  readonly #listeners: HistoryListener[] = [];
  ackedCount = 0;
  polledCount = 0;

  listen(listener: HistoryListener): void {
    this.#listeners.push(listener);
  }

  begin(producer: number, topic: string, partition: number, valueBytes: number, nowMs: number): Send {
    const sends = this.sends[producer] ?? [];
    this.sends[producer] = sends;
    const send: Send = {
      producer,
      number: sends.length,
      topic,
      partition,
      payload: payloadOf(producer, sends.length, topic, partition, valueBytes),
      invokedMs: nowMs,
      outcome: 'unknown',
      answeredMs: Number.POSITIVE_INFINITY,
      offset: -1,
      error: '',
    };
    sends.push(send);
    return send;
  }

  acked(send: Send, offset: number, nowMs: number): void {
    send.outcome = 'acked';
    send.offset = offset;
    send.answeredMs = nowMs;
    this.ackedCount++;
    for (const listener of this.#listeners) listener.acked(send);
  }

  failed(send: Send, isDefinite: boolean, error: string, nowMs: number): void {
    if (isDefinite) send.outcome = 'refused';
    send.error = error;
    send.answeredMs = nowMs;
  }

  polled(record: Polled): void {
    this.polledCount++;
    for (const listener of this.#listeners) listener.polled(record);
  }

  assigned(consumer: string, topic: string, partition: number): void {
    for (const listener of this.#listeners) listener.assigned(consumer, topic, partition);
  }

  latestOffset(client: string, topic: string, partition: number, offset: number, invokedMs: number): void {
    for (const listener of this.#listeners) listener.latestOffset(client, topic, partition, offset, invokedMs);
  }

  /** The send with exactly this value; undefined if there is none. */
  senderOf(value: Uint8Array | null): Send | undefined {
    if (value === null) return undefined;
    const [producer, end] = readNumber(value, 0);
    const send = this.sends[producer]?.[readNumber(value, end + 1)[0]];
    return send?.payload.equals(value) ? send : undefined;
  }

  *all(): Iterable<Send> {
    for (const sends of this.sends) yield* sends ?? [];
  }
}
