// Detects errors in a declaration that would otherwise appear only at run time.
import { TopologyError } from '../errors.ts';
import type { SourceNode } from './node.ts';

/** Throws unless the option is absent or a positive integer. */
export function checkCount(what: string, count: number | undefined): void {
  if (count !== undefined && !(Number.isInteger(count) && count >= 1 && count < 2 ** 31))
    throw new TopologyError(`${what} must be a whole number of at least 1, not ${count}`);
}

/** Throws if a string is not valid as a topic name or as part of one. */
export function checkTopicName(what: string, name: string): void {
  if (typeof name !== 'string' || !/^[\w.-]{1,249}$/.test(name))
    throw new TopologyError(
      `${what} cannot be ${JSON.stringify(name)}: use 1 to 249 ASCII letters, digits, '.', '_' and '-'`,
    );
}

export function checkSource({ name, topics, offsetReset }: SourceNode): void {
  if (offsetReset !== undefined && offsetReset !== 'earliest' && offsetReset !== 'latest')
    throw new TopologyError(`The offsetReset of ${name} must be 'earliest' or 'latest', not '${offsetReset}'`);
  if (topics instanceof RegExp) return;
  if (!Array.isArray(topics) || topics.length === 0)
    throw new TopologyError(`${name} needs a list of at least one topic, or a pattern`);
  for (const topic of topics) checkTopicName(`A topic of ${name}`, topic);
}
