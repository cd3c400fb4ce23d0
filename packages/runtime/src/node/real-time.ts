// Node's own timers and clocks, even if an application's test has installed fake ones before or after loading Naru.
// Connections and a cluster in the same process make no progress while time stands still.
import { performance } from 'node:perf_hooks';
import timers from 'node:timers';

/** The fakes of Jest, Vitest and Sinon refer to their clock, which keeps each original as `_NAME`. */
interface Fake {
  readonly clock?: Readonly<Record<string, unknown>>;
}

function original<Owner, Name extends keyof Owner & string>(owner: Owner, name: Name): Owner[Name] {
  return ((owner[name] as Fake).clock?.[`_${name}`] ?? owner[name]) as Owner[Name];
}

export const setTimeout = original(timers, 'setTimeout');
export const clearTimeout = original(timers, 'clearTimeout');
export const setImmediate = original(timers, 'setImmediate');
export const clearImmediate = original(timers, 'clearImmediate');
// The build of a library substitutes these two for the globals, which Jest fakes.
export const queueMicrotask = original(globalThis, 'queueMicrotask');
export const nextTick = original(process, 'nextTick');

/** A fake hides the method of the prototype. */
export const monotonicMs: () => number = Object.getPrototypeOf(performance).now.bind(performance);

/** Follows a fake date as long as the timers run by themselves, so that a test can choose its records' timestamps. */
export function wallMs(): number {
  const { clock } = globalThis.setTimeout as Fake;
  const isStopped = clock !== undefined && clock.attachedInterval === undefined;
  return (((isStopped && clock._Date) || Date) as DateConstructor).now();
}
