import { types } from 'node:util';
import { isObservable, ReturnedGeneratorError, returnedWork } from '@naru/client/internal';
import { isPromise } from '../awaitable.ts';
import { ownBytes } from '../record.ts';

/** A function has returned work that has not begun in place of a value. Every record would fail in the same way. */
class LazyResultError extends TypeError {}

/** Whether the error is a mistake in the program, for which no error handler may skip a record. */
export function isFatal(error: unknown): error is TypeError {
  return error instanceof LazyResultError || error instanceof ReturnedGeneratorError;
}

/** Adds the operator to the message of a fatal error, unless a downstream operator has thrown it. */
export function inOperator(error: TypeError, operator: string): TypeError {
  return 'operator' in error ? error : Object.assign(error, { operator, message: `${operator}: ${error.message}` });
}

/**
 * Validates and takes the result of an application function. Otherwise a promise, an Observable or a generator would be
 * written as a value or count as true, and a missing `return` would delete a row.
 */
export function resultOf<T>(result: T): T {
  if (result === undefined) throw new TypeError('the function returned undefined; return null if there is no value');
  if (typeof result !== 'object' || result === null) return result;
  if (isPromise(result)) {
    result.then(undefined, () => {});
    throw new TypeError(
      'the function returned a promise but must be synchronous: move the call to a preceding mapValues',
    );
  }
  if (isObservable(result))
    throw new LazyResultError(
      'the function returned an Observable instead of a value: return lastValueFrom(observable) from mapValues',
    );
  if ('next' in result && types.isGeneratorObject(result))
    throw new LazyResultError("the function returned a generator instead of a value: remove '*', and use 'return'");
  return ownBytes(result);
}

/** Returns the result of a deserializer, which may be of any type except an Observable. */
export function deserializedOf<T>(result: T): T {
  if (typeof result !== 'object' || result === null || !isObservable(result)) return result;
  throw new LazyResultError(
    'the deserializer returned an Observable instead of a value: return lastValueFrom(observable)',
  );
}

/** Like `resultOf`, for the functions whose result is iterated. */
export function resultsOf<T>(results: Iterable<T>): Iterable<T> {
  if (Array.isArray(results) || !types.isGeneratorObject(results)) return resultOf(results);
  if (Symbol.iterator in (results as object)) return results as Iterable<T>;
  throw new LazyResultError('the function returned an asynchronous generator: return Array.fromAsync(generator)');
}

/** Returns a promise if a function that is called for its effects has not finished. Subscribes to an Observable. */
export function effectsOf(result: unknown, subject: string, signal?: AbortSignal): Promise<void> | undefined {
  if (!isPromise(result)) return returnedWork(result, subject, signal);
  return Promise.resolve(result).then((resolved) => returnedWork(resolved, subject, signal));
}
