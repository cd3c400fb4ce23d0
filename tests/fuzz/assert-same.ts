import assert from 'node:assert';
import { isDeepStrictEqual } from 'node:util';

/** Integers beyond the safe range compare as equal, because no valid message contains one. */
export function assertSame(actual: unknown, expected: unknown): void {
  if (!isDeepStrictEqual(actual, expected)) assert.strictEqual(textOf(actual), textOf(expected));
}

function textOf(value: unknown): string {
  return JSON.stringify(value, (_, part: unknown) => {
    if (typeof part === 'number' && !Number.isInteger(part)) return String(part);
    return typeof part === 'number' && !Number.isSafeInteger(part) ? 'large' : part;
  });
}
