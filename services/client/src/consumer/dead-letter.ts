import { RecordBatchTooLargeError, RecordTooLargeError, SerializationError } from '../errors.ts';
import type { Producer } from '../producer/producer.ts';
import type { ConsumerRecord } from './consumer-record.ts';
import type { RecordBytes } from './deserialization.ts';
import { type DeadLetterWriter, describeError } from './record-runner.ts';

/**
 * Writes a record unchanged, with additional headers for its origin and the error. `bytesOf` returns the bytes of a
 * deserialized record.
 */
export function deadLetterWriter<K, V>(
  producer: Producer,
  topic: string,
  bytesOf: (record: ConsumerRecord<K, V>) => RecordBytes | undefined,
): DeadLetterWriter<K, V> {
  return async (record, error, signal) => {
    const { name, message } = describeError(error);
    const origin = Object.entries({
      'dead-letter.topic': record.topic,
      'dead-letter.partition': String(record.partition),
      'dead-letter.offset': String(record.offset),
      'dead-letter.error': name,
      'dead-letter.message': message,
    });
    const { key, value } = bytesOf(record) ?? record;
    const letter = {
      topic,
      key: writable(key, record),
      value: writable(value, record),
      headers: [...record.headers, ...origin],
    };
    await producer.send(letter, { signal });
  };
}

/** The length to which the error of a letter without content is cut. */
const messageLengthMax = 500;

/** Replaces a letter that is too large, and would be retried forever, by one with only the origin and the error. */
export function omittingOversized<K, V>(write: DeadLetterWriter<K, V>): DeadLetterWriter<K, V> {
  return (record, error, signal) =>
    write(record, error, signal).catch((cause: unknown) => {
      if (!(cause instanceof RecordTooLargeError || cause instanceof RecordBatchTooLargeError)) throw cause;
      const { name, message } = describeError(error);
      const headers = [['dead-letter.omitted', Buffer.from(cause.message)] as const];
      const shortened = { name, message: message.slice(0, messageLengthMax) };
      return write({ ...record, key: null, value: null, headers }, shortened, signal);
    });
}

function writable(
  part: unknown,
  { topic, partition, offset }: ConsumerRecord<unknown, unknown>,
): Uint8Array | string | null {
  if (part === null || typeof part === 'string' || part instanceof Uint8Array) return part;
  const message = `the record at offset ${offset} of ${topic}-${partition} was deserialized and cannot be written unchanged; pass a function as deadLetter`;
  throw new SerializationError(message, { topic, partition });
}
