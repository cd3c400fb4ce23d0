import { partitionForKey } from '@naru/client';
import { type Awaitable, notPromise, withBoth } from '../awaitable.ts';
import { ownBytes, ownHeaders, type StreamRecord } from '../record.ts';
import { serialized, type WriteContext } from '../serialization/bytes.ts';
import type { SinkNode, TopicOf } from '../topology/node.ts';
import type { SourceRecord } from './record-queue.ts';
import type { TaskRecord } from './task-host.ts';

/** Serializes a record as a sink writes it to this topic. `isReadBack` marks an internal topic. */
export function sinkRecord(
  sink: SinkNode,
  { topic, isReadBack, turnIfDue }: Required<Omit<WriteContext, 'part' | 'headers'>>,
  record: StreamRecord<unknown, unknown>,
  origin: SourceRecord | undefined,
): Awaitable<TaskRecord> {
  const { timestamp } = record;
  const headers: TaskRecord['headers'] = ownHeaders(record.headers);
  const isByKey = sink.partitioner === undefined && sink.partitionKey === undefined;
  const placed = sink.partitioner === undefined ? record : forPartitioner(record);
  return withBoth(
    serialized(sink.key, record.key, { topic, part: 'key', headers, isReadBack, turnIfDue }, origin?.key),
    () => serialized(sink.value, record.value, { topic, part: 'value', headers, isReadBack, turnIfDue }, origin?.value),
    (key, value): TaskRecord => ({
      topic,
      key,
      value,
      timestamp,
      headers,
      kind: 'result',
      writer: sink.name,
      origin,
      partitionOf: isByKey ? undefined : partitionerOf(sink, topic, placed, key),
    }),
  );
}

/** Calls the function that chooses the topic of a record. */
export function chosenTopic(choose: TopicOf<unknown, unknown>, record: StreamRecord<unknown, unknown>): string {
  const topic = notPromise(choose(record), 'the function that chooses the topic');
  if (typeof topic === 'string') return topic;
  throw new TypeError(`the function that chooses the topic returned ${topic}: it must return the name of a topic`);
}

/** A partitioner is called only when the record is sent. By then, a function may have reused its result. */
function forPartitioner({ key, value, timestamp, headers }: StreamRecord<unknown, unknown>) {
  const copy = (part: unknown): unknown => (part?.constructor === Object ? { ...part } : ownBytes(part));
  return { key: copy(key), value: copy(value), timestamp, headers: ownHeaders(headers) };
}

function partitionerOf(
  { partitioner, partitionKey }: SinkNode,
  topic: string,
  record: StreamRecord<unknown, unknown>,
  key: Buffer | null,
): TaskRecord['partitionOf'] {
  return (partitions) => {
    const chosen = notPromise(partitioner?.(record, { topic, partitions }), 'the partitioner');
    if (chosen === undefined) return key === null ? undefined : partitionForKey(partitionKey?.(key) ?? key, partitions);
    if (Number.isInteger(chosen) && chosen >= 0 && chosen < partitions) return chosen;
    throw new RangeError(`the partitioner returned ${chosen}, but ${topic} has partitions 0 to ${partitions - 1}`);
  };
}
