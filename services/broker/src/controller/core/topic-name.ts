import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { schedulesTopic } from '../../metadata/schedules-topic.ts';
import { type Refusal, refuse } from './refusal.ts';

/** Kafka's limit: the name of the partition's directory is the topic name with a suffix, and has at most 255 bytes. */
export const topicNameLengthMax = 249;

/** Returns why a topic name is invalid by Kafka's rules, or undefined. */
export function topicNameProblem(name: string): string | undefined {
  if (name === '') return 'a topic name must not be empty';
  if (name === '.' || name === '..') return `a topic name must not be '.' or '..'`;
  if (name.length > topicNameLengthMax) {
    return `a topic name has at most ${topicNameLengthMax} characters, this one has ${name.length}: '${name.slice(0, 20)}…'`;
  }
  if (!/^[a-zA-Z0-9._-]+$/.test(name)) {
    return `topic name '${name}' is invalid: it may have ASCII letters and digits, '.', '_' and '-' only`;
  }
  return undefined;
}

/**
 * Two topics whose names differ only in '.' and '_' would have the same metric name, so only the first can be created.
 */
export function collidingTopic(name: string, existing: Iterable<string>): string | undefined {
  if (!/[._]/.test(name)) return undefined;
  // The name is valid, so it has no other character that is special in a pattern.
  const similar = new RegExp(`^${name.replace(/[._]/g, '[._]')}$`);
  for (const other of existing) {
    if (other.length === name.length && other !== name && similar.test(other)) return other;
  }
  return undefined;
}

/** Names the topic that would share its directories with this one on a file system that ignores case (row 100). */
export function caseCollision(name: string, { brokers, topics }: MetadataImage): string | undefined {
  const broker = [...brokers.values()].find(({ ignoresCase }) => ignoresCase);
  const folded = name.toLowerCase();
  const other = broker && [...topics.keys()].find((each) => each !== name && each.toLowerCase() === folded);
  return other && `${other} (a data directory of broker ${broker?.id} does not distinguish upper and lower case)`;
}

/** Stores the committed offsets and the state of consumer groups. */
export const groupsTopic = '__consumer_offsets';

/** Internal topics. Clients cannot change or delete them. */
const internalTopics: ReadonlySet<string> = new Set([groupsTopic, '__transaction_state', schedulesTopic]);

export function isInternalTopic(name: string): boolean {
  return internalTopics.has(name);
}

export function internalTopicRefusal(name: string): Refusal | undefined {
  if (!isInternalTopic(name)) return undefined;
  return refuse('INVALID_TOPIC_EXCEPTION', `Topic '${name}' belongs to the brokers, which create and manage it.`);
}
