import { isPromise } from '../awaitable.ts';
import { ownBytes } from '../record.ts';

/**
 * Validates and takes the result of an application function. Otherwise a promise would be written as a value, and a
 * missing `return` would delete a row.
 */
export function resultOf<T>(result: T): T {
  if (isPromise(result)) {
    result.then(undefined, () => {});
    throw new TypeError(
      'the function returned a promise but must be synchronous: move the call to a preceding mapValues',
    );
  }
  if (result === undefined) throw new TypeError('the function returned undefined; return null if there is no value');
  return ownBytes(result);
}
