import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';

/**
 * The key under which an `AsyncResource` of Node 24 holds the stores of all `AsyncLocalStorage`s, as one immutable map.
 * It only saves allocations, and is undefined where Node works differently.
 */
const storesKey = ((): symbol | undefined => {
  const storage = new AsyncLocalStorage<true>();
  const probe = storage.run(true, () => new AsyncResource('Naru'));
  const key = Object.getOwnPropertySymbols(probe).find((key) => Reflect.get(probe, key)?.get?.(storage) === true);
  storage.disable();
  return key;
})();

function storesOf(resource: AsyncResource): unknown {
  return storesKey === undefined ? resource : (resource as unknown as Record<symbol, unknown>)[storesKey];
}

export type InContext = <Result>(call: () => Result) => Result;

/**
 * Returns a function that makes calls in the current context of `AsyncLocalStorage`. What a call stores with
 * `enterWith` reaches neither its caller nor a later call.
 */
export function captureContext(): InContext {
  const context = new AsyncResource('Naru');
  // Before Node 24, `enterWith` changes the resource itself, so each call needs a copy.
  return (call) => context.runInAsyncScope(() => new AsyncResource('Naru').runInAsyncScope(call));
}

type Callback<Failure, Result> = (error: Failure, result: Result) => void;

/**
 * Returns a function that binds a callback, for one call, to the current context of `AsyncLocalStorage`. Unlike
 * `AsyncResource.bind`, it is fast enough for every record, because consecutive callbacks share an unchanged context.
 */
export function callbackBinder<Failure, Result>(): (callback: Callback<Failure, Result>) => Callback<Failure, Result> {
  let context = new AsyncResource('Naru');
  let last: Callback<Failure, Result> | undefined;
  let bound: Callback<Failure, Result>;
  return (callback) => {
    const current = new AsyncResource('Naru');
    if (storesOf(current) !== storesOf(context)) context = current;
    else if (callback === last) return bound;
    last = callback;
    bound = context.runInAsyncScope.bind(context, callback, undefined);
    return bound;
  };
}
