/** A violated invariant. It indicates a bug in Naru and is never an expected outcome, so the process must stop. */
export class AssertionError extends Error {
  override readonly name = 'AssertionError';
}

/**
 * Assertions are also enabled in production, because a node with a violated invariant must not continue to serve
 * requests.
 */
export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new AssertionError(message);
}

/** For the default case of an exhaustive switch. */
export function unreachable(value: never): never {
  throw new AssertionError(`unreachable: ${JSON.stringify(value)}`);
}
