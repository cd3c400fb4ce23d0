import { clientSettings } from '@naru/client/internal';
import {
  clientKeysWithoutEffect,
  librdkafkaNames,
  misspelled,
  refusedClientKeys,
  streamsKeys,
  withKafkaNames,
} from '@naru/config';

type Input = Readonly<Record<string, unknown>>;

/** The result of `sharedProperties`. */
export interface SharedProperties {
  readonly options: Input;
  /** The keys that were left out because they have no effect. */
  readonly withoutEffect: readonly string[];
  readonly problems: readonly string[];
}

/**
 * Streams determines these settings of its clients itself. A shared file has them for plain producers and consumers.
 */
const setByStreams =
  /^(group\.id|group\.remote\.assignor|enable\.auto\.commit|partition\.assignment\.strategy|transactional\.id|(key|value)\.(de)?serializer)$/;

const handlerKey = /^(?:default\.)?(deserialization|processing|production)\.exception\.handler$/;
const handlerOptions: Input = {
  deserialization: 'onDeserializationError',
  processing: 'onProcessingError',
  production: 'onProductionError',
};

/**
 * Settings whose omission would change results or durability, with the one value that is harmless and the alternative.
 */
const refused: readonly (readonly [key: RegExp, harmless: RegExp, fix: string])[] = [
  [
    /^default\.timestamp\.extractor$/,
    /\.FailOnInvalidTimestamp$/,
    'pass it as an option of the operators, or of build()',
  ],
  [/^processor\.wrapper\.class$/, /\.NoOpProcessorWrapper$/, 'Java classes cannot be loaded'],
  [/^topic\.min\.insync\.replicas$/, /^1$/, 'set it on the brokers, or on the internal topics with kafka-configs.sh'],
];

const clientKeys = Object.keys({ ...clientSettings.producer, ...clientSettings.consumer });

/**
 * Prepares the keys of a properties file that Java applications and other clients may read as well.
 * `isOwn` says whether
 * a key is a setting of Streams. Options in camel case pass unchanged, and so do misspelled keys,
 * which are reported later.
 */
export function sharedProperties(given: Input, isOwn: (key: string) => boolean): SharedProperties {
  const input = withKafkaNames(given);
  const options: Record<string, unknown> = {};
  const withoutEffect: string[] = [];
  const problems: string[] = [];
  for (const [key, written] of Object.entries(input)) {
    const value = typeof written === 'string' && key.includes('.') ? written.trim() : written;
    const [, , fix] = refused.find(([name, harmless]) => name.test(key) && !harmless.test(String(value))) ?? [];
    const [, handler] = handlerKey.exec(key) ?? [];
    if (value === undefined || setByStreams.test(key) || (value === '' && key.includes('.') && isOwn(key))) continue;
    if (fix !== undefined) problems.push(`'${key}' is not supported as a setting: ${fix}`);
    else if (handler !== undefined) {
      const option = handlerOptions[handler] as string;
      const policy = policyOf(String(value));
      if (policy === undefined) problems.push(`'${key}' names a Java class that cannot be loaded: use '${option}'`);
      // The default handlers of Java may be in the file under both of their names.
      else if (policy !== 'default' && input[option] === undefined) options[option] = policy;
    } else if (key === 'group.protocol') {
      const protocol = String(value).toLowerCase();
      if (protocol !== 'consumer') options[key] = protocol;
    } else if (weakensProducer(key, input) || (!isOwn(key) && hasNoEffect(key, input))) withoutEffect.push(key);
    else options[key] = value;
  }
  return { options, withoutEffect, problems };
}

function policyOf(className: string): 'skip' | 'default' | undefined {
  const [, name = ''] = /^org\.apache\.kafka\.streams\.errors\.(\w+)$/.exec(className) ?? [];
  if (name.startsWith('LogAndContinue')) return 'skip';
  return /^(LogAndFail|DefaultProduction)/.test(name) ? 'default' : undefined;
}

/** Streams writes with idempotence, unless the file disables it and the application is not exactly-once. */
function weakensProducer(key: string, input: Input): boolean {
  const textOf = (name: string): string => String(input[name]).trim().toLowerCase();
  const isExactlyOnce = [textOf('processing.guarantee'), textOf('processingGuarantee')].includes('exactly_once_v2');
  if (input['application.id'] === undefined && input['bootstrap.servers'] === undefined) return false;
  if (!isExactlyOnce && [textOf('enable.idempotence'), textOf('enableIdempotence')].includes('false')) return false;
  return ['acks=0', 'acks=1', 'retries=0', 'enable.idempotence=false'].includes(`${key}=${textOf(key)}`);
}

function hasNoEffect(key: string, input: Input): boolean {
  const [, unprefixed] = /^(?:main\.consumer|consumer|producer)\.(.+)$/.exec(key) ?? [];
  if (unprefixed !== undefined) return setByStreams.test(unprefixed);
  if (clientKeys.includes(key) || refusedClientKeys.has(key) || key === 'config.providers') return false;
  if (streamsKeys.has(key) || clientKeysWithoutEffect.has(key) || librdkafkaNames.has(key)) return true;
  const isOfFile =
    key.includes('.') || (/^[a-z_]+$/.test(key) && typeof input[key] === 'string' && 'application.id' in input);
  return isOfFile && misspelled(key, [...clientKeys, ...streamsKeys.names, ...librdkafkaNames.keys()]) === undefined;
}
