// The reader of a merged topic sorts its records by the progress that their writers had, so that the records of one
// writer keep their order. For ordered input this is the timestamp, and only other records need a header.
import type { ConsumerRecord } from '@naru/client';
import { isMarkedAsCorrect, markedAsCorrect } from '../earlier/inflated-headers.ts';
import type { StreamRecord } from '../record.ts';
import type { SourceRecord } from './record-queue.ts';
import type { MergedTopic } from './task-host.ts';

const headerName = 'naru.progress';
const isOther = ([name]: readonly [string, unknown]): boolean => name !== headerName;

/** Also removes a header that another application has written. */
export function withProgressHeader<K, V>(
  record: StreamRecord<K, V>,
  progress: number,
  topic: MergedTopic,
): StreamRecord<K, V> {
  if (record.timestamp === progress && record.headers.every(isOther)) return record;
  const text = topic.mayBeInflated ? markedAsCorrect(progress) : String(progress);
  return { ...record, headers: [...record.headers.filter(isOther), [headerName, Buffer.from(text)]] };
}

/** Moves the header to the field `progress`, so that operators do not see it. */
export function withProgress(record: ConsumerRecord, topic: MergedTopic): SourceRecord {
  if (record.headers.every(isOther)) return record;
  const text = String(record.headers.find((header) => !isOther(header))?.[1]);
  // The broker's timestamps of the other records cannot be compared with the writer's progress.
  const isValid = /^-?\d{1,15}$/.test(text) && record.timestampType === 'CreateTime';
  const mayBeInflated = topic.mayBeInflated && !isMarkedAsCorrect(text);
  return {
    ...record,
    headers: record.headers.filter(isOther),
    progress: isValid ? Number(text) : undefined,
    mayBeInflated,
  };
}
