import { AsyncResource } from 'node:async_hooks';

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
