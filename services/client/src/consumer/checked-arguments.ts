import { misspelled } from '@naru/config';
import type { ConsumerConfig } from '../config.ts';
import { ConfigError, IllegalStateError, InvalidTopicError } from '../errors.ts';
import { isCount, isObject } from '../usage.ts';
import type { AcknowledgementLimits } from './acknowledgements.ts';
import type { ReadingOptions } from './consumer-options.ts';
import type { RunOptions } from './run-options.ts';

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

/** Throws `ConfigError` for an invalid option. */
export function acknowledgementLimits(options: ReadingOptions, config: ConsumerConfig): AcknowledgementLimits {
  const { acknowledgementMode, maxUnacknowledgedRecords = 10_000, acknowledgementWarningMs = 30_000 } = options;
  const isExplicit = acknowledgementMode === 'explicit';
  const check = (name: keyof ReadingOptions, isValid: boolean, rule: string): void => {
    if (!isValid && options[name] !== undefined)
      throw new ConfigError(`'${name}' must be ${rule}, not ${options[name]}`);
  };
  check('acknowledgementMode', isExplicit || acknowledgementMode === 'implicit', "'implicit' or 'explicit'");
  check('repeatUnfinished', typeof options.repeatUnfinished === 'boolean', 'true or false');
  for (const name of ['maxUnacknowledgedRecords', 'acknowledgementWarningMs'] as const)
    check(
      name,
      isExplicit && isCount(options[name]) && options[name] > 0,
      "a positive integer with acknowledgementMode: 'explicit'",
    );
  const stallMs = config['max.poll.interval.ms'];
  return { recordsMax: maxUnacknowledgedRecords, warningMs: acknowledgementWarningMs, stallMs };
}

export function checkPollTimeout(timeoutMs: number): void {
  if (typeof timeoutMs === 'number' && timeoutMs >= 0) return;
  throw new IllegalStateError(`poll waits for a number of milliseconds, not ${timeoutMs}: poll(1_000)`);
}

export function checkedMaxRecords(maxRecords: number): number {
  if (maxRecords > 0) return Math.ceil(Number(maxRecords));
  throw new ConfigError(`'maxRecords' must be a positive integer, not ${maxRecords}`);
}

const runOptions = ['concurrency', 'orderBy', 'retry', 'deadLetter', 'signal', 'exactlyOnce'];
/** Options of workers, of consumers and of KafkaJS, on which a program that passes them to `run` would rely in vain. */
const foreignOptions = new RegExp(
  '^(pauseOnOutage|rateLimit|jobTimeoutMs|skipSuperseded|onSettled|acknowledgementMode|enableAutoCommit|autoCommit.*|' +
    'each(Message|Batch).*|partitionsConsumedConcurrently|(max)?(retries|attempts)|backoff(Ms)?|deadLetterTopic)$',
  'i',
);

/** Returns a valid copy. Throws `ConfigError` for an invalid value, and for a field that resembles an option. */
export function checkedRunOptions<Options extends RunOptions<never, never>>(given: Options): Options {
  const { concurrency, orderBy, retry, deadLetter, signal, exactlyOnce, ...unknown } = Object(given);
  const { attempts, backoffMs, ...unknownOfRetry } = isObject(retry) ? Object(retry) : Object();
  const valid = <T>(name: string, value: T, isValid: boolean, rule: string): T | undefined => {
    if (value === undefined || value === null) return undefined;
    if (!isValid) throw new ConfigError(`run cannot use '${name}', which ${rule}`);
    return value;
  };
  const count = (name: string, value: number): number =>
    Math.ceil(Number(valid(name, value, value >= 1, `must be at least 1, not ${value}`) ?? 1));
  const retryForm = 'retry: { attempts: 3, backoffMs: 1_000 }';
  for (const [name, value] of Object.entries(unknown)) {
    const isHarmless = !foreignOptions.test(name) && misspelled(name, runOptions) === undefined;
    valid(name, value, isHarmless, `is unknown; the options are ${runOptions.join(', ')}, with ${retryForm}`);
  }
  for (const [name, value] of Object.entries(unknownOfRetry))
    valid(`retry.${name}`, value, false, `is unknown: ${retryForm}`);
  valid('retry', retry, isObject(retry), `must have the form ${retryForm}`);
  const isDeadLetter = typeof deadLetter === 'function' || (typeof deadLetter === 'string' && deadLetter !== '');
  const checked: RunOptions<never, never> = {
    concurrency: count('concurrency', concurrency),
    orderBy: valid('orderBy', orderBy, orderBy === 'key' || orderBy === 'partition', "must be 'partition' or 'key'"),
    retry: {
      attempts: count('retry.attempts', attempts),
      backoffMs: valid('retry.backoffMs', backoffMs, backoffMs >= 0, 'must be at least 0'),
    },
    deadLetter: valid('deadLetter', deadLetter, isDeadLetter, 'must be a topic or a function'),
    signal: valid('signal', signal, typeof signal?.addEventListener === 'function', 'must be an AbortSignal'),
  };
  return { ...given, ...checked, exactlyOnce };
}
