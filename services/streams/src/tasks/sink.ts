import { partitionForKey } from '@naru/client';
import type { StreamRecord } from '../record.ts';
import { toBytes } from '../serialization/bytes.ts';
import type { SinkNode } from '../topology/node.ts';
import type { SourceRecord } from './record-queue.ts';
import type { TaskRecord } from './task-host.ts';

/** Serializes a record as a sink writes it to this topic. */
export function sinkRecord(
  sink: SinkNode,
  topic: string,
  record: StreamRecord<unknown, unknown>,
  origin: SourceRecord | undefined,
): TaskRecord {
  const headers: TaskRecord['headers'] = record.headers.map(([header, content]) => [header, content]);
  const key = toBytes(sink.key, record.key, { topic, part: 'key', headers });
  const value = toBytes(sink.value, record.value, { topic, part: 'value', headers });
  const isByKey = sink.partitioner === undefined && sink.partitionKey === undefined;
  const partitionOf = isByKey ? undefined : partitionerOf(sink, topic, record, key);
  return {
    topic,
    key,
    value,
    timestamp: record.timestamp,
    headers,
    kind: 'result',
    writer: sink.name,
    origin,
    partitionOf,
  };
}

function partitionerOf(
  { partitioner, partitionKey }: SinkNode,
  topic: string,
  record: StreamRecord<unknown, unknown>,
  key: Buffer | null,
): TaskRecord['partitionOf'] {
  return (partitions) => {
    const chosen = partitioner?.(record, { topic, partitions });
    if (chosen === undefined) return key === null ? undefined : partitionForKey(partitionKey?.(key) ?? key, partitions);
    if (Number.isInteger(chosen) && chosen >= 0 && chosen < partitions) return chosen;
    throw new RangeError(`the partitioner returned ${chosen}, but ${topic} has partitions 0 to ${partitions - 1}`);
  };
}
