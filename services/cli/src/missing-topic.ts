import { setTimeout as sleep } from 'node:timers/promises';
import {
  type Admin,
  InvalidTopicError,
  TopicAuthorizationError,
  type TopicDescription,
  UnknownTopicOrPartitionError,
} from '@naru/client';
import { CommandError } from './command.ts';
import { describeTopics } from './connection.ts';
import { remark } from './flags.ts';
import { topicPattern } from './topic-pattern.ts';

/** Kafka responds before it creates the topic, and the other brokers of any cluster learn of a topic a little later. */
const attempts = 10;
const pauseMs = 200;

/**
 * Describes the topic of a producer or consumer. As with Kafka's clients, a broker with `auto.create.topics.enable`
 * creates a missing topic, unless `settings` has `allow.auto.create.topics=false`.
 */
export async function describeOrCreate(
  admin: Admin,
  name: string,
  settings: Readonly<Record<string, string>> = {},
): Promise<TopicDescription> {
  const existing = await describe(admin, name);
  if (existing !== undefined) return existing;
  if (settings['allow.auto.create.topics']?.trim().toLowerCase() === 'false') throw new MissingTopicError(name, '');
  const error = await admin.requestTopic(name);
  if (error instanceof TopicAuthorizationError) throw new MissingTopicError(name, ', and this user may not create it');
  if (error instanceof InvalidTopicError) throw error;
  for (let attempt = 0; attempt < attempts; attempt++) {
    const created = await describe(admin, name);
    if (created !== undefined) {
      remark(`topic ${name} did not exist, and the broker created it`);
      return created;
    }
    await sleep(pauseMs);
  }
  throw new MissingTopicError(name, ', and the broker did not create it (auto.create.topics.enable)');
}

/** Describes the topics that `--topic` or `--include` selects. */
export async function topicsToRead(
  admin: Admin,
  { topic, include = '' }: { readonly topic: string | undefined; readonly include: string | undefined },
  settings: Readonly<Record<string, string>>,
): Promise<TopicDescription[]> {
  if (topic !== undefined) return [await describeOrCreate(admin, topic, settings)];
  const pattern = topicPattern('include', include);
  const names = (await admin.listTopics()).map(({ name }) => name).filter((name) => pattern.test(name));
  if (names.length === 0) throw new CommandError(`no topic matches ${include}`);
  return describeTopics(admin, names);
}

/** As `describeOrCreate`, for a member of a group, which waits for a topic that the broker does not create. */
export async function createIfAllowed(admin: Admin, name: string, settings: Readonly<Record<string, string>>) {
  // The consumer itself reports a missing topic and a missing permission.
  await describeOrCreate(admin, name, settings).catch((error: unknown) => {
    if (!(error instanceof MissingTopicError || error instanceof TopicAuthorizationError)) throw error;
  });
}

class MissingTopicError extends CommandError {
  constructor(topic: string, reason: string) {
    super(`topic ${topic} does not exist${reason}; create it with kafka-topics.sh --create --topic ${topic}`);
  }
}

async function describe(admin: Admin, name: string): Promise<TopicDescription | undefined> {
  const [topic] = await admin.describeTopics([name]).settled();
  if (topic === undefined || !('error' in topic)) return topic;
  if (topic.error instanceof UnknownTopicOrPartitionError) return undefined;
  throw topic.error;
}
