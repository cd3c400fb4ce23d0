import { Fifo } from '@naru/runtime';
import type { KafkaError } from '../errors.ts';
import type { ProducerRecord } from './producer-record.ts';
import type { SendCallback } from './send-callback.ts';
import type { ListSender } from './send-many.ts';

/** See `Producer.stream`. */
export function recordStream<K, V>(
  producer: ListSender<K, V>,
  flush: () => Promise<void>,
): WritableStream<ProducerRecord<K, V>> {
  let failure: KafkaError | undefined;
  let aborting: AbortSignal | undefined;
  let isClosed = false;
  /** For each record that was sent and is still in the stream's queue: its topic if it has to wait. */
  const sent = new Fifo<string | undefined>();
  const onSettled: SendCallback = (error) => {
    failure ??= error ?? undefined;
  };
  // Only `size` is called during `writer.write`. The sink receives a record later, when it may have been changed.
  const size = (record: ProducerRecord<K, V>): number => {
    if (failure !== undefined || isClosed || aborting?.aborted) return 1;
    const hasRoom = producer.send(record, onSettled, { atMs: producer.runtime.clock.monotonicMs(), isList: true });
    sent.push(hasRoom ? undefined : record?.topic);
    return 1;
  };
  return new WritableStream(
    {
      start: (controller) => {
        aborting = (controller as { readonly signal?: AbortSignal }).signal;
      },
      write: () => {
        if (sent.length === 0) throw failure;
        const topic = sent.shift();
        return topic === undefined ? undefined : producer.ready(topic);
      },
      close: async () => {
        isClosed = true;
        await flush();
        if (failure !== undefined) throw failure;
      },
    },
    { size },
  );
}
