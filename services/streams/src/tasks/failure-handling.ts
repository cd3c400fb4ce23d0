import { notPromise } from '../awaitable.ts';
import { messageOf, ProcessingError } from '../errors.ts';
import { StateDirectoryError } from '../stores/engine/errors.ts';
import type { ErrorHandlers, Failure } from './failures.ts';
import type { TaskHost, TaskRecord } from './task-host.ts';

export type Handler = Exclude<keyof ErrorHandlers, 'deadLetter'>;

/** An error handler has requested reprocessing from the last commit. */
export class RetriedError extends ProcessingError {}

/** An error message can contain the whole record, and must not make a dead letter too large. */
const headerCharsMax = 8_192;

const verbs = { onDeserializationError: 'read', onProcessingError: 'processed', onProductionError: 'written' };

/** Applies the application's error handlers to the failed records of a task. */
export class FailureHandling {
  skippedRecords = 0;
  readonly #host: TaskHost;

  constructor(host: TaskHost) {
    this.#host = host;
  }

  /** Returns if the record is skipped. Otherwise throws an error that names the operator. */
  handle(handler: Handler, thrown: unknown, place: Pick<Failure, 'operator' | 'source' | 'record'>): void {
    // A downstream operator has already handled the first kind of error. The second is not caused by the record.
    if (thrown instanceof ProcessingError || thrown instanceof StateDirectoryError) throw thrown;
    const { taskId, handlers } = this.#host;
    // A broker's error has no stack trace or contents that would lead to the record.
    const source = handler === 'onProductionError' && place.record === undefined ? place.source : undefined;
    const failure = { ...place, taskId, error: new ProcessingError(place.operator, thrown, source) };
    const action = this.#decide(handler, failure);
    if (action === 'retry') throw new RetriedError(place.operator, thrown);
    if (action !== 'skip') throw failure.error;
    if (handlers.deadLetter !== undefined) this.#host.send(deadLetter(handlers.deadLetter, failure, this.#host.now()));
    this.#count(handler, failure);
  }

  #decide(handler: Handler, failure: Failure): string {
    const { [handler]: policy, deadLetter: topic } = this.#host.handlers;
    try {
      if (typeof policy !== 'function') return policy ?? (topic === undefined ? 'fail' : 'skip');
      const action = notPromise(policy(failure), handler);
      if (['skip', 'fail', 'retry'].includes(action)) return action;
      const message = `${handler} returned ${action} instead of an action such as 'skip' or 'fail'`;
      throw new TypeError(`${message} for this error: ${failure.error.message}`, { cause: failure.error.cause });
    } catch (error) {
      throw error instanceof ProcessingError ? error : new ProcessingError(failure.operator, error);
    }
  }

  /** Logs the 1st, 2nd, 4th, … failure, so that a topic full of bad records does not flood the log. */
  #count(handler: Handler, { operator, taskId, source, error }: Failure): void {
    const skipped = ++this.skippedRecords;
    if (!Number.isInteger(Math.log2(skipped))) return;
    const place = source && { topic: source.topic, partition: source.partition, offset: String(source.offset) };
    const fields = { operator, taskId, ...place, skipped };
    this.#host.warn({ ...fields, err: error.cause }, `skipped a record that cannot be ${verbs[handler]}`);
  }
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
