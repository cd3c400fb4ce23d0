import type { WorkerConfigInput } from '../config.ts';
import { checkTopics } from '../consumer/checked-arguments.ts';
import type { ConsumerRecord } from '../consumer/consumer-record.ts';
import type { DeadLetterFunction, RetryOptions } from '../consumer/record-runner.ts';
import { ConfigError } from '../errors.ts';
import type { AsyncDeserializer } from '../serialization/serde.ts';
import { isCount, isListOf, isObject, isText } from '../usage.ts';

/**
 * How a delivery has ended. The leader has confirmed the first three outcomes. `unconfirmed` means that the lock or the
 * response was lost, so the job may run again.
 */
export type JobOutcome = 'accepted' | 'released' | 'rejected' | 'unconfirmed';

/** A worker's topics, deserializers, failure handling and settings. `groupId` names its share group. */
export interface WorkerOptions<K, V> extends WorkerConfigInput {
  /** The topics whose records are the jobs. They need not exist yet. */
  readonly topics: readonly string[];
  /** Maximum number of handlers that run at the same time; default: 1. */
  readonly concurrency?: number | undefined;
  /** For a worker, `attempts` defaults to the group's `share.delivery.count.limit`, and `backoffMs` to 1,000. */
  readonly retry?: RetryOptions | undefined;
  /**
   * The topic or function that receives a job after its last attempt. A function receives bytes if the record could not
   * be deserialized. Without this option, the job is logged and rejected.
   */
  readonly deadLetter?: string | DeadLetterFunction<K | Buffer, V | Buffer> | undefined;
  /** The time in milliseconds after which an attempt fails with `JobTimeoutError`; default: 5 minutes. */
  readonly jobTimeoutMs?: number | undefined;
  /** Deserializer of keys, instead of `key.deserializer`. Default: keys are bytes. */
  readonly key?: AsyncDeserializer<K> | undefined;
  /** Deserializer of values, instead of `value.deserializer`. Default: values are bytes. */
  readonly value?: AsyncDeserializer<V> | undefined;
  /** Called once for each attempt. A record that could not be deserialized has bytes and an `error`. */
  readonly onSettled?: ((record: ConsumerRecord<K, V>, outcome: JobOutcome) => unknown) | undefined;
  /** Aborting closes the worker. */
  readonly signal?: AbortSignal | undefined;
}

/** The longest delay of a timer in Node.js. */
const timerMsMax = 2 ** 31 - 1;

/** Throws one `ConfigError` for all invalid options, or `InvalidTopicError`. */
export function checkWorkerOptions<K, V>(options: WorkerOptions<K, V>): void {
  const { topics, concurrency = 1, retry = {}, deadLetter, jobTimeoutMs = 1, onSettled, signal } = options;
  const { attempts = 1, backoffMs = 0, ...unknown }: RetryOptions = Object(retry);
  const isPositive = (value: number): boolean => isCount(value) && value > 0 && value <= timerMsMax;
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
  ].filter(isText);
  if (problems.length > 0) throw new ConfigError(problems.join('; '));
  checkTopics(isText(deadLetter) ? [...topics, deadLetter] : topics);
}
