import type { WorkerConfigInput } from '../config.ts';
import { checkTopics } from '../consumer/checked-arguments.ts';
import type { DeadLetterFunction, RetryOptions } from '../consumer/run-options.ts';
import type { ConsumerRecord } from '../consumer-record.ts';
import { ConfigError } from '../errors.ts';
import { delayMsMax } from '../postpone-error.ts';
import type { AsyncDeserializer } from '../serialization/serde.ts';
import { isCount, isListOf, isObject, isText } from '../usage.ts';

/**
 * How a delivery has ended. The leader has confirmed the first three outcomes. `unconfirmed` means that the lock or the
 * response was lost, so the job may run again.
 */
export type JobOutcome = 'accepted' | 'released' | 'rejected' | 'unconfirmed';

/** At most `jobs` attempts start in any period of `perMs`. */
export interface RateLimitOptions {
  /** The number of attempts, which may all start at once. */
  readonly jobs: number;
  /** The period in milliseconds. */
  readonly perMs: number;
}

/** Determines when a worker assumes that a dependency is down, and how often it probes. */
export interface OutageOptions {
  /** The number of different jobs that must fail in a row; at least 2, default: 10. */
  readonly failedJobs?: number | undefined;
  /** The time in milliseconds between the jobs that the paused worker tries; default: 1,000. */
  readonly probeIntervalMs?: number | undefined;
}

/** A worker's topics, deserializers, failure handling and settings. `groupId` names its share group. */
export interface WorkerOptions<K, V> extends WorkerConfigInput {
  /** The topics whose records are the jobs. They need not exist yet. */
  readonly topics: readonly string[];
  /** Maximum number of handlers that run at the same time; default: 1. */
  readonly concurrency?: number | undefined;
  /**
   * With `'key'`, a job starts only when the earlier jobs of its key have completed or are dead. This then holds for
   * the whole group. Where the brokers cannot keep that order, `done` rejects and no job runs. Default: any order.
   */
  readonly orderBy?: 'key' | undefined;
  /** For a worker, `attempts` defaults to the group's `share.delivery.count.limit`, and `backoffMs` to 1,000. */
  readonly retry?: RetryOptions | undefined;
  /**
   * The topic or function that receives a job after its last attempt. A function receives bytes if the record could not
   * be deserialized. Without this option, the job is logged and rejected.
   */
  readonly deadLetter?: string | DeadLetterFunction<K | Buffer, V | Buffer> | undefined;
  /**
   * Pauses the worker while all its jobs fail, and tries single jobs until one succeeds. These failures use no attempt,
   * and a job uses its last attempt only if another job has succeeded since it first failed. In a partial outage, it
   * must also have failed more often than chance explains. Default: `false`.
   */
  readonly pauseOnOutage?: boolean | OutageOptions | undefined;
  /** Limits the attempts that this worker starts; default: no limit. */
  readonly rateLimit?: RateLimitOptions | undefined;
  /** Accepts an occurrence of a repeating record without running it if its successor is due; default: `false`. */
  readonly skipSuperseded?: boolean | undefined;
  /**
   * With Kafka's protocol, the worker gives its group a safe start and isolation level, and ends if it cannot. With
   * `false`, it accepts whatever applies, which may skip waiting jobs and run aborted ones. Default: `true`.
   */
  readonly checkGroupSettings?: boolean | undefined;
  /** The time in milliseconds after which an attempt fails with `JobTimeoutError`; default: 5 minutes. */
  readonly jobTimeoutMs?: number | undefined;
  /** Deserializer of keys, instead of `key.deserializer`. Default: keys are bytes. */
  readonly key?: AsyncDeserializer<K> | undefined;
  /** Deserializer of values, instead of `value.deserializer`. Default: values are bytes. */
  readonly value?: AsyncDeserializer<V> | undefined;
  /** Called once for each started delivery. A record that could not be deserialized has bytes and an `error`. */
  readonly onSettled?: ((record: ConsumerRecord<K, V>, outcome: JobOutcome) => unknown) | undefined;
  /** Aborting closes the worker. */
  readonly signal?: AbortSignal | undefined;
}

export const defaultJobTimeoutMs = 300_000;
/** The longest delay of a timer in Node.js. */
const timerMsMax = 2 ** 31 - 1;

/** Throws one `ConfigError` for all invalid options, or `InvalidTopicError`. */
export function checkWorkerOptions<K, V>(options: WorkerOptions<K, V>): void {
  const { topics, concurrency = 1, retry = {}, deadLetter, jobTimeoutMs = 1, onSettled, signal } = options;
  const { attempts = 1, backoffMs = 0, ...unknown }: RetryOptions = Object(retry);
  const hasTopics = isListOf(isText, topics) && topics.length > 0;
  const problems = [
    hasTopics || "'topics' must be a list of names: ['emails']",
    isPositive(concurrency) || "'concurrency' must be a positive integer",
    (isObject(retry) && Object.keys(unknown).length === 0) || "'retry' has the form { attempts: 3, backoffMs: 1_000 }",
    isPositive(attempts) || "'retry.attempts' must be a positive integer",
    (Number.isFinite(backoffMs) && backoffMs >= 0) || "'retry.backoffMs' must be a number that is not negative",
    isPositive(jobTimeoutMs) || `'jobTimeoutMs' must be an integer from 1 to ${timerMsMax}`,
    ['undefined', 'string', 'function'].includes(typeof deadLetter) || "'deadLetter' must be a topic or a function",
    !(hasTopics && topics.includes(deadLetter as string)) || "'deadLetter' must not be one of the worker's 'topics'",
    ['undefined', 'function'].includes(typeof onSettled) || "'onSettled' must be a function",
    signal === undefined || typeof signal?.addEventListener === 'function' || "'signal' must be an AbortSignal",
    ...(['skipSuperseded', 'checkGroupSettings'] as const).map(
      (name) => ['undefined', 'boolean'].includes(typeof options[name]) || `'${name}' must be true or false`,
    ),
    [undefined, 'key'].includes(options.orderBy) || "'orderBy' of a worker must be 'key'",
    ...rateLimitChecks(options.rateLimit),
    ...outageChecks(options.pauseOnOutage),
  ].filter(isText);
  if (problems.length > 0) throw new ConfigError(problems.join('; '));
  checkTopics(isText(deadLetter) ? [...topics, deadLetter] : topics);
}

/** The application may change its object in order to start another worker. */
export function copyOfOptions<K, V>(options: WorkerOptions<K, V>): WorkerOptions<K, V> {
  const { topics, concurrency, retry, deadLetter, jobTimeoutMs, pauseOnOutage, rateLimit, skipSuperseded } = options;
  return {
    ...{ topics, concurrency, deadLetter, jobTimeoutMs, pauseOnOutage, rateLimit, skipSuperseded },
    retry: { attempts: retry?.attempts, backoffMs: retry?.backoffMs },
    onSettled: options.onSettled?.bind(options),
    orderBy: options.orderBy,
    checkGroupSettings: options.checkGroupSettings,
    signal: options.signal,
  };
}

function rateLimitChecks(rateLimit: RateLimitOptions | undefined): (true | string)[] {
  const { jobs, perMs, ...unknown }: RateLimitOptions = Object(rateLimit);
  const isValid =
    rateLimit === undefined || (isPositive(jobs) && isPositive(perMs) && Object.keys(unknown).length === 0);
  return [isValid || "'rateLimit' has the form { jobs: 10, perMs: 1_000 }, with positive integers"];
}

function outageChecks(option: boolean | OutageOptions = false): (true | string)[] {
  const { failedJobs = 2, probeIntervalMs = 1, ...unknown }: OutageOptions = Object(option);
  const hasForm = typeof option === 'boolean' || (isObject(option) && Object.keys(unknown).length === 0);
  return [
    hasForm || "'pauseOnOutage' is true, or has the form { failedJobs: 10, probeIntervalMs: 1_000 }",
    (isPositive(failedJobs) && failedJobs >= 2) || "'pauseOnOutage.failedJobs' must be an integer of at least 2",
    (isPositive(probeIntervalMs) && probeIntervalMs <= delayMsMax) ||
      `'pauseOnOutage.probeIntervalMs' must be an integer from 1 to ${delayMsMax}`,
  ];
}

function isPositive(value: number): boolean {
  return isCount(value) && value > 0 && value <= timerMsMax;
}
