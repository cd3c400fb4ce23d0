import { IllegalStateError, InvalidTopicError } from '../errors.ts';

/**
 * Throws for an invalid subscription. A single string would be treated as a list of letters, and the consumer would
 * wait forever for a topic with an invalid name.
 */
export function checkTopics(topics: readonly string[] | RegExp): void {
  if (topics instanceof RegExp) return;
  const isList = Array.isArray(topics) && topics.every((topic) => typeof topic === 'string');
  if (!isList) {
    const example = typeof topics === 'string' ? topics : 'orders';
    throw new IllegalStateError(`subscribe takes topics as a list: ['${example}'], or a RegExp`);
  }
  if (topics.length === 0) throw new IllegalStateError('no topic to subscribe to');
  const invalid = topics.find((topic) => !/^[a-zA-Z0-9._-]{1,249}$/.test(topic));
  if (invalid === undefined) return;
  const rule = "1 to 249 ASCII letters, digits, '.', '_' and '-'";
  throw new InvalidTopicError(`'${invalid}' is not a valid topic name: a name has ${rule}`, { topic: invalid });
}

export function checkPollTimeout(timeoutMs: number): void {
  if (typeof timeoutMs === 'number' && timeoutMs >= 0) return;
  throw new IllegalStateError(`poll waits for a number of milliseconds, not ${timeoutMs}: poll(1_000)`);
}
