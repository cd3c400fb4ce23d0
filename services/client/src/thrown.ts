/** Converts any value to text. The application may throw anything, and `String` itself throws for some objects. */
export function textOf(value: unknown): string {
  try {
    return String(value);
  } catch {
    return 'a value that cannot be converted to text';
  }
}

export function messageOf(thrown: unknown): string {
  return textOf(thrown instanceof Error ? thrown.message : thrown);
}

/**
 * Handles the rejection of a promise that the application has returned where none is awaited, because that rejection
 * would end the process. Returns whether the result is a promise.
 */
export function catchIfPromise(result: unknown, onError: (error: unknown) => void = () => {}): boolean {
  if (typeof (result as PromiseLike<unknown> | undefined)?.then !== 'function') return false;
  Promise.resolve(result).catch(onError);
  return true;
}

const causesMax = 8;

/** Returns the causes of an error, nearest first. They include the parts of an `AggregateError`. */
export function causesOf(thrown: unknown): unknown[] {
  const found = new Set([thrown]);
  for (const one of found) {
    const { cause, name, errors } = Object(one) as Partial<AggregateError>;
    for (const next of [cause, ...(name === 'AggregateError' && Array.isArray(errors) ? errors : [])]) {
      if (next !== undefined && next !== null && found.size <= causesMax) found.add(next);
    }
  }
  return [...found].slice(1);
}
