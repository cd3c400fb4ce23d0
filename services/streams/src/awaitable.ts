/** A result, or a promise of it. */
export type Awaitable<T> = T | Promise<T>;

/** Also true for the promises of libraries and of other realms, such as those of Jest. */
export function isPromise<T>(result: Awaitable<T>): result is Promise<T> {
  return typeof result === 'object' && result !== null && typeof (result as Promise<T>).then === 'function';
}

/** Calls `next` with the result as soon as it is available, which is immediately unless it is a promise. */
export function andThen<T, R>(result: Awaitable<T>, next: (value: T) => R): Awaitable<R> {
  return isPromise(result) ? Promise.resolve(result).then(next) : next(result);
}

/** Like `andThen`, for two results that are computed concurrently. */
export function withBoth<A, B, R>(
  first: Awaitable<A>,
  second: () => Awaitable<B>,
  next: (first: A, second: B) => R,
): Awaitable<R> {
  if (!isPromise(first)) return andThen(second(), (value) => next(first, value));
  // If `second` throws, the first promise must still have a handler.
  return Promise.all([first, (async () => second())()]).then(([a, b]) => next(a as A, b as B));
}

/** Throws if a function that must be synchronous has returned a promise. `what` names the function. */
export function notPromise<T>(result: T, what: string): T {
  if (!isPromise(result)) return result;
  result.then(undefined, () => {});
  throw new TypeError(`${what} returned a promise, but it must be synchronous`);
}
