import { change } from './callbacks.ts';
import type { Program } from './program.ts';

/**
 * Returns a proxy for an object of the SDK. It records each call, checks that the call settles, and changes the
 * arguments afterwards if the program reuses them.
 */
export function watched<T extends object>(program: Program, type: string, target: T): T {
  return new Proxy(target, {
    get: (_, key) => {
      const member: unknown = Reflect.get(target, key);
      const name = `${type}.${typeof key === 'symbol' ? key.description?.replace(/^\w+\./, '') : key}`;
      if (typeof member === 'function')
        return (...values: unknown[]) => call(program, name, values, () => member.apply(target, values));
      program.used.add(name);
      return member;
    },
  });
}

export function call<T>(program: Program, name: string, values: readonly unknown[], invoke: () => T): T {
  program.note(name, ...values);
  for (const option of optionsIn(values)) program.used.add(`${name}(${option})`);
  program.used.add(name);
  program.depth++;
  try {
    const result = invoke();
    if (result instanceof Promise) expectToSettle(program, name, result);
    return result;
  } catch (error) {
    onError(program, name, error);
    throw error;
  } finally {
    program.depth--;
    if (program.reusesArguments) for (const value of values) change(value, true);
  }
}

export function expectToSettle(program: Program, name: string, promise: Promise<unknown>): void {
  const pending = { name: `${name} of ${program.sim.nowMs.toFixed(1)}` };
  program.unsettled.add(pending);
  void promise
    .then(
      () => program.note(`  ${pending.name} resolves`),
      (error) => onError(program, pending.name, error),
    )
    .then(() => program.unsettled.delete(pending));
}

/** The messages of assertions, and of JavaScript itself. */
const internalError =
  /^Assertion|^TypeError: .*(Cannot (read|convert|destructure)|is not (a function|iterable)|Do not know)/;

export function onError(program: Program, name: string, error: unknown): void {
  program.note(`  ${name} fails with`, error);
  if (!(error instanceof Error)) return;
  program.check(!internalError.test(`${error}`), 'errors name their cause', error.stack);
  program.check(!/changed-\d|topic changed/.test(error.message), 'a call reads its arguments at once', name, error);
}

function optionsIn(value: unknown): string[] {
  if (Array.isArray(value)) return value.flatMap(optionsIn);
  if (value?.constructor !== Object) return [];
  return Object.entries(value).flatMap(([key, inner]) => (inner === undefined ? [] : [key, ...optionsIn(inner)]));
}
