import type { NewTopic } from '@naru/client';
import type { Properties } from '../api/plugin.ts';
import { javaPattern } from '../data/java-regex.ts';
import { type SinkConfig, sinkSettings, topicGroupSettings } from './connector-settings.ts';
import type { Form } from './form.ts';
import { messageOf } from './secrets.ts';

const deadLetterKey = 'errors.deadletterqueue.topic.name';

export function isTopicName(name: string): boolean {
  return /^(?!\.\.?$)[\w.-]{1,249}$/.test(name);
}

export function topicNameProblem(name: string): string {
  return `${JSON.stringify(name)} is not a topic name: use 1 to 249 letters, digits, '.', '_' and '-'`;
}

/** Reads what a sink subscribes to, and where it writes the skipped records. */
export function readSinkTopics(form: Form): { config: SinkConfig; subscription: readonly string[] | RegExp } {
  const { config } = form.read('Common', '', { config: sinkSettings });
  const { topics, 'topics.regex': regex, [deadLetterKey]: deadLetters } = config;
  if (topics.length > 0 === (regex !== '')) {
    for (const key of ['topics', 'topics.regex']) form.reject(key, "set exactly one of 'topics' and 'topics.regex'");
  }
  for (const topic of topics) if (!isTopicName(topic)) form.reject('topics', topicNameProblem(topic));
  const pattern = regex === '' ? undefined : wholeMatch(form, 'topics.regex', regex);
  if (deadLetters !== '' && !isTopicName(deadLetters)) form.reject(deadLetterKey, topicNameProblem(deadLetters));
  if (deadLetters !== '' && (topics.includes(deadLetters) || pattern?.test(deadLetters))) {
    form.reject(deadLetterKey, 'the connector would read its own dead letter queue: choose another topic');
  }
  return { config, subscription: pattern ?? topics };
}

/** Reads `topic.creation.*`, and returns a function that describes a missing topic of a source. */
export function readTopicCreation(form: Form, aliases: readonly string[]): (name: string) => NewTopic {
  const read = (alias: string) => {
    const prefix = `topic.creation.${alias}.`;
    const definition = { config: topicGroupSettings, prefixes: [''] };
    const { config, properties } = form.read(`Topic Creation: ${alias}`, prefix, definition);
    const include = config.include.map((pattern) => wholeMatch(form, `${prefix}include`, pattern));
    const exclude = config.exclude.map((pattern) => wholeMatch(form, `${prefix}exclude`, pattern));
    const configs: Properties = Object.fromEntries(
      Object.entries(properties).filter(([key]) => !Object.hasOwn(topicGroupSettings, key)),
    );
    const has = (topic: string): boolean =>
      include.some((one) => one.test(topic)) && !exclude.some((one) => one.test(topic));
    return { ...config, configs, has };
  };
  const common = read('default');
  const groups = aliases.filter((alias) => alias !== 'default').map(read);
  return (name) => {
    const group = groups.find(({ has }) => has(name)) ?? common;
    return {
      name,
      partitions: unlessDefault(group.partitions ?? common.partitions),
      replicationFactor: unlessDefault(group['replication.factor'] ?? common['replication.factor']),
      configs: group.configs,
    };
  };
}

/** Settings use -1 for the brokers' default, and the SDK uses undefined. */
export function unlessDefault(count: number | undefined): number | undefined {
  return count === -1 ? undefined : count;
}

function wholeMatch(form: Form, key: string, pattern: string): RegExp {
  try {
    return javaPattern(pattern).whole;
  } catch (error) {
    form.reject(key, messageOf(error));
    return /^$/;
  }
}
