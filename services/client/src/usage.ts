// Checks arguments that JavaScript callers can get wrong. An invalid argument fails immediately with an example of the
// correct call, and not later as a request that cannot be serialized.
import type { TopicPartition } from './topic-partition.ts';

/** Throws a `TypeError` with this message unless the condition holds. */
export function mustBe(isValid: boolean, usage: string): void {
  if (!isValid) throw new TypeError(usage);
}

/** Also accepts the empty string, because the brokers decide which names are valid. */
export function isText(value: unknown): value is string {
  return typeof value === 'string';
}

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Whether the value is a list in which every item is valid. */
export function isListOf(isValid: (item: never) => boolean, value: unknown): boolean {
  return Array.isArray(value) && value.every((item) => isValid(item as never));
}

export function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

export function isPartition(value: unknown): value is TopicPartition {
  return isObject(value) && isText(value.topic) && isCount(value.partition);
}

/** `call` is the call as it appears in the message, for example `consumer.pause`. */
export function checkPartitions(call: string, partitions: unknown, more = ''): void {
  mustBe(
    isListOf(isPartition, partitions),
    `${call} takes a list of partitions: [{ topic: 'orders', partition: 0${more} }]`,
  );
}

/** Checks the last argument of a call. Java has a Duration there, which would be silently ignored. */
export function checkOptions(call: string, options: unknown): void {
  const { timeoutMs } = Object(options) as { readonly timeoutMs?: unknown };
  const isValid = isObject(options) && (timeoutMs === undefined || (typeof timeoutMs === 'number' && timeoutMs >= 0));
  mustBe(isValid, `${call} takes options at the end: { timeoutMs: 5_000 }`);
}

export function checkTopic(call: string, topic: unknown): void {
  mustBe(isText(topic), `${call} takes the name of a topic: ${call}('orders')`);
}
