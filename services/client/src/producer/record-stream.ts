import type { KafkaError } from '../errors.ts';
import type { ProducerRecord } from '../producer-record.ts';
import { EventLoopShare } from '../rules/event-loop-share.ts';
import type { HeldSend, HeldSends } from './held-sends.ts';
import type { SendCallback } from './send-callback.ts';
import type { ListSender } from './send-many.ts';

/** The functions of a producer that its stream needs. */
export interface StreamSender<K, V> extends ListSender<K, V> {
  readonly held: HeldSends;
  /** Returns undefined if the record has failed. */
  hold(record: ProducerRecord<K, V>, callback: SendCallback, signal: AbortSignal): HeldSend | undefined;
  isBlocked(topic: string): boolean;
  flush(): Promise<void>;
  /** The failures of streams that no call has thrown. Closing the producer throws the first one. */
  readonly unreported: Set<KafkaError>;
}

/** A call of a writer's `write`, which takes the place of its record in the stream's queue. */
class Write<K, V> {
  /** Undefined once the producer has taken it. */
  record: ProducerRecord<K, V> | undefined;
  isTaken = false;
  held: HeldSend | undefined;

  constructor(record: ProducerRecord<K, V>) {
    this.record = record;
  }
}

/**
 * See `Producer.stream`. The producer takes a record during `write`, because the application may change it afterwards.
 * The record is sent unless the promise of that call rejects.
 */
export function recordStream<K, V>(producer: StreamSender<K, V>): WritableStream<ProducerRecord<K, V>> {
  const eventLoop = EventLoopShare.of(producer.runtime);
  let failure: KafkaError | undefined;
  let aborting: AbortSignal;
  const onSettled: SendCallback = (error) => {
    if (error === null || failure !== undefined) return;
    failure = error;
    if (!aborting.aborted) producer.unreported.add(error);
  };
  const throwFailure = (): void => {
    if (failure === undefined) return;
    producer.unreported.delete(failure);
    throw failure;
  };
  const send = (record: ProducerRecord<K, V>): Promise<void> | undefined => {
    throwFailure();
    const hasRoom = producer.send(record, onSettled, { atMs: producer.runtime.clock.monotonicMs(), isList: true });
    return hasRoom ? undefined : producer.ready(record?.topic);
  };
  const stream = new WritableStream<ProducerRecord<K, V> | Write<K, V>>({
    start: (controller) => {
      aborting = (controller as typeof controller & { readonly signal: AbortSignal }).signal;
    },
    write: (chunk) => {
      // `pipeTo` has its own writer, which waits until the queue is empty.
      if (!(chunk instanceof Write)) return send(chunk) ?? eventLoop.turnIfDue();
      const { record, isTaken, held } = chunk;
      chunk.isTaken = true;
      if (!isTaken) return send(record as ProducerRecord<K, V>);
      if (held === undefined) return undefined;
      producer.held.release(held);
      // The partitioner of an earlier record may have aborted the stream.
      if (!held.isReleased) throw aborting.reason;
      return producer.isBlocked(held.send.topic) ? producer.ready(held.send.topic) : undefined;
    },
    close: async () => {
      await producer.flush();
      throwFailure();
    },
    abort: () => {
      if (failure !== undefined) producer.unreported.delete(failure);
      producer.held.dropWithdrawn();
    },
  });
  const getWriter = stream.getWriter.bind(stream);
  // The sink learns nothing of a write while that is in the queue, so only the writer can take its record.
  stream.getWriter = () => {
    const writer = getWriter();
    const enqueue = writer.write.bind(writer);
    writer.write = (chunk) => {
      const record = chunk as ProducerRecord<K, V>;
      const [write, room] = [new Write(record), roomOf(writer)];
      const written = enqueue(write);
      // A stream that is closed or aborted has refused the write, and has the same room as before.
      if (write.isTaken || failure !== undefined || roomOf(writer) === room) return written;
      write.isTaken = true;
      write.record = undefined;
      write.held = producer.hold(record, onSettled, aborting);
      // `abort` rejects the whole queue, including the records that a later call has released.
      return written.catch((reason: unknown) => (write.held?.isReleased ? undefined : Promise.reject(reason)));
    };
    return writer;
  };
  return stream;
}

function roomOf(writer: WritableStreamDefaultWriter): number | null {
  try {
    return writer.desiredSize;
  } catch {
    // The writer has released its lock.
    return null;
  }
}
