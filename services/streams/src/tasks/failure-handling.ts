import { notPromise } from '../awaitable.ts';
import { messageOf, ProcessingError } from '../errors.ts';
import { ownRecord } from '../record.ts';
import { StateDirectoryError } from '../stores/engine/errors.ts';
import { inOperator, isFatal } from '../topology/result.ts';
import type { ErrorHandlers, Failure, FailurePolicy } from './failures.ts';
import type { TaskHost, TaskRecord } from './task-host.ts';

export type Handler = Exclude<keyof ErrorHandlers, 'deadLetter'>;

/** A source record with the operator at which its processing has stopped. */
export interface Unfinished extends Pick<Failure, 'operator' | 'source'> {
  /** True if the operator has not received the record yet. */
  readonly isWaiting?: boolean;
}

/** A failure after which the records are processed again from the last commit. */
export class RetriedError extends ProcessingError {}

/** An error message can contain the whole record, and must not make a dead letter too large. */
const headerCharsMax = 8_192;

const verbs = { onDeserializationError: 'read', onProcessingError: 'processed', onProductionError: 'written' };

/** Applies the application's error handlers to the failed records of a task. */
export class FailureHandling {
  skippedRecords = 0;
  /** Prevents the next commit, even if a processor has caught it from `forward`. */
  retried: RetriedError | undefined;
  readonly #host: TaskHost;
  readonly #rewind: (failed: Unfinished) => boolean;

  /** `rewind` returns false if the task cannot commit the records before a failed one. */
  constructor(host: TaskHost, rewind: (failed: Unfinished) => boolean) {
    this.#host = host;
    this.#rewind = rewind;
  }

  /** Returns if the record is skipped or will be read again. Otherwise throws an error that names the operator. */
  handle(handler: Handler, thrown: unknown, place: Unfinished & Pick<Failure, 'record'>): void {
    // A downstream operator has already handled the first kind of error. The second is not caused by the record.
    if (thrown instanceof ProcessingError || thrown instanceof StateDirectoryError) throw thrown;
    if (isFatal(thrown)) throw inOperator(thrown, place.operator);
    const { taskId, handlers } = this.#host;
    // A broker's error has no stack trace or contents that would lead to the record.
    const source = handler === 'onProductionError' && place.record === undefined ? place.source : undefined;
    const failure = { ...place, taskId, error: new ProcessingError(place.operator, thrown, source) };
    const { [handler]: policy = handlers.deadLetter === undefined ? 'fail' : 'skip' } = handlers;
    const isReleased = policy !== 'fail' && this.#host.lifetime?.onFailure(true) === 'release';
    const action = isReleased ? 'rewind' : this.#decide(handler, policy, failure);
    if (action === 'fail') throw failure.error;
    if (action === 'skip') this.#skip(handler, failure);
    else if (action === 'rewind' && this.#rewind(place))
      this.#host.warn(fieldsOf(failure), 'a record has failed during the shutdown, and will be read again');
    else {
      this.retried = new RetriedError(place.operator, thrown);
      throw this.retried;
    }
  }

  #decide(handler: Handler, policy: FailurePolicy<string>, failure: Failure): string {
    if (typeof policy !== 'function') return policy;
    try {
      const { source, record } = failure;
      // The class of a consumer's record has `toJSON`.
      const ownSource = source && Object.setPrototypeOf(ownRecord(source), Object.getPrototypeOf(source));
      const copy = { ...failure, source: ownSource, record: record && ownRecord(record) };
      const action = notPromise(policy(copy), handler);
      if (['skip', 'fail', 'retry'].includes(action)) return action;
      const message = `${handler} returned ${action} instead of an action such as 'skip' or 'fail'`;
      throw new TypeError(`${message} for this error: ${failure.error.message}`, { cause: failure.error.cause });
    } catch (error) {
      throw error instanceof ProcessingError ? error : new ProcessingError(failure.operator, error);
    }
  }

  /** Logs the 1st, 2nd, 4th, … failure, so that a topic full of bad records does not flood the log. */
  #skip(handler: Handler, failure: Failure): void {
    const topic = this.#host.handlers.deadLetter;
    if (topic !== undefined) this.#host.send(deadLetter(topic, failure, this.#host.now()));
    const skipped = ++this.skippedRecords;
    if (!Number.isInteger(Math.log2(skipped))) return;
    this.#host.warn({ ...fieldsOf(failure), skipped }, `skipped a record that cannot be ${verbs[handler]}`);
  }
}

function fieldsOf({ operator, taskId, source, error }: Failure): object {
  const place = source && { topic: source.topic, partition: source.partition, offset: String(source.offset) };
  return { operator, taskId, ...place, err: error.cause };
}

/** The headers are the same as in Java (KIP-1034). */
function deadLetter(topic: string, { error: { cause }, operator, source }: Failure, now: number): TaskRecord {
  const { name, message, stack = '' } = cause instanceof Error ? cause : new Error(messageOf(cause));
  const place = { topic: source?.topic, partition: source?.partition, offset: source?.offset };
  const headers: TaskRecord['headers'] = source?.headers.map(([header, content]) => [header, content]) ?? [];
  for (const [fact, text] of Object.entries({ exception: name, message, stacktrace: stack, ...place }))
    headers.push([`__streams.errors.${fact}`, text === undefined ? null : String(text).slice(0, headerCharsMax)]);
  return {
    topic,
    key: source?.key ?? null,
    value: source?.value ?? null,
    timestamp: source === undefined || source.timestamp < 0 ? now : source.timestamp,
    headers,
    kind: 'dead-letter',
    writer: operator,
    origin: source,
    partitionOf: undefined,
  };
}
