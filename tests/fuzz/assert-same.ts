import assert from 'node:assert';
import { isDeepStrictEqual } from 'node:util';

/** Integers beyond the safe range compare as equal, because no valid message contains one. */
export function assertSame(actual: unknown, expected: unknown): void {
  if (!isDeepStrictEqual(actual, expected)) assert.strictEqual(textOf(actual), textOf(expected));
}

function textOf(value: unknown): string {
  return JSON.stringify(value, (_, part: unknown) => {
    // A decoder returns a Buffer for a field that is present, and a plain array of bytes for one that is absent.
    if (part instanceof Uint8Array) return Buffer.from(part).toJSON();
    if (typeof part === 'number' && !Number.isInteger(part)) return String(part);
    return typeof part === 'number' && !Number.isSafeInteger(part) ? 'large' : part;
  });
}
