import type { ConsumerRecord } from '../consumer-record.ts';
import {
  CorruptRecordError,
  DeliveryLimitError,
  JobTimeoutError,
  RecordBatchTooLargeError,
  RecordTooLargeError,
  SerializationError,
} from '../errors.ts';
import type { ClientLogger } from '../logger.ts';
import type { Producer } from '../producer/producer.ts';
import { causesOf, textOf } from '../thrown.ts';
import type { RecordBytes } from './deserialization.ts';
import { describeError, placeOf } from './record-runner.ts';
import type { DeadLetterWriter } from './run-options.ts';

/**
 * Writes a record unchanged, with additional headers for its origin and the error. `bytesOf` returns the bytes of a
 * deserialized record.
 */
export function deadLetterWriter<K, V>(
  producer: Producer,
  topic: string,
  bytesOf?: (record: ConsumerRecord<K, V>) => RecordBytes | undefined,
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
    const { key, value } = bytesOf?.(record) ?? record;
    const letter = {
      topic,
      key: writable(key, record),
      value: writable(value, record),
      headers: [...record.headers, ...origin],
    };
    const details = detailsOf(error, message);
    await producer
      .send({ ...letter, headers: [...letter.headers, ...details] }, { signal })
      .catch(ifOversized((cause) => (details.length > 0 ? producer.send(letter, { signal }) : Promise.reject(cause))));
  };
}

const causeLengthMax = 1_000;
const stackLengthMax = 4_000;
/** The stacks of these errors show only the worker. */
const workerErrors = [CorruptRecordError, DeliveryLimitError, JobTimeoutError];

/** Returns the headers that a letter has only if it has room for them. */
function detailsOf(error: unknown, message: string): [name: string, value: string][] {
  const { stack } = Object(error) as Partial<Error>;
  const hasStack = typeof stack === 'string' && !workerErrors.some((type) => error instanceof type);
  // A stack begins with the message, which must leave room for the calls.
  const shortStack = hasStack ? stack.replace(message, () => message.slice(0, messageLengthMax)) : '';
  return Object.entries({
    'dead-letter.cause': causesOf(error).map(textOf).join('; ').slice(0, causeLengthMax),
    'dead-letter.stack': shortStack.slice(0, stackLengthMax),
  }).filter(([, text]) => text !== '');
}

/** The length to which the error of an oversized letter is cut. */
const messageLengthMax = 500;

/**
 * A letter that is too large for its topic would be retried forever. Its error is shortened first. It is then
 * compressed, as its record may have been, and finally written with only the origin and the error.
 */
export function shrinkingOversized<K, V>(
  write: DeadLetterWriter<K, V>,
  writeCompressed: DeadLetterWriter<K, V>,
  logger: ClientLogger,
): DeadLetterWriter<K, V> {
  return (record, error, signal) => {
    const { name, message } = describeError(error);
    const shortened = { name, message: message.slice(0, messageLengthMax) };
    const omitContent = async (cause: Error): Promise<void> => {
      const headers = [['dead-letter.omitted', Buffer.from(cause.message)] as const];
      await write({ ...record, key: null, value: null, headers }, shortened, signal);
      const fields = { err: cause, ...placeOf(record) };
      logger.error(fields, 'a dead letter was written without its content: raise the max.message.bytes of its topic');
    };
    return write(record, error, signal)
      .catch(
        ifOversized((cause) =>
          shortened.message === message ? Promise.reject(cause) : write(record, shortened, signal),
        ),
      )
      .catch(ifOversized(() => writeCompressed(record, shortened, signal)))
      .catch(ifOversized(omitContent));
  };
}

function ifOversized(next: (cause: Error) => Promise<unknown>): (cause: unknown) => Promise<unknown> {
  return (cause) => {
    if (cause instanceof RecordTooLargeError || cause instanceof RecordBatchTooLargeError) return next(cause);
    throw cause;
  };
}

function writable(
  part: unknown,
  { topic, partition, offset }: ConsumerRecord<unknown, unknown>,
): Uint8Array | string | null {
  if (part === null || typeof part === 'string' || part instanceof Uint8Array) return part;
  const message = `the record at offset ${offset} of ${topic}-${partition} was deserialized and cannot be written unchanged; pass a function as deadLetter`;
  throw new SerializationError(message, { topic, partition });
}
