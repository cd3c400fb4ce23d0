/** A decoder that is tested with generated input. Each file in `targets/` exports one as `target`. */
export interface FuzzTarget {
  /** Valid inputs from Naru's own encoders, from which the search starts. `check` accepts all of them. */
  readonly seeds: readonly Uint8Array[];
  /** The maximum length of a generated input. */
  readonly bytesMax?: number;
  /** The input is an operator's own file or setting, and does not come from the network. It may take longer. */
  readonly isLocal?: true;
  /**
   * Decodes an input and returns whether the decoder accepted it. Throws if the decoder broke a rule: it may throw only
   * the errors passed to `decoded`, and a decoded value must survive another round of encoding and decoding.
   */
  readonly check: (input: Buffer) => boolean | Promise<boolean>;
}

/**
 * Returns the result of `decode`, or undefined if it rejects the input with an error of exactly one of these classes.
 * Any other error, or an error without a message, is a fault of the decoder.
 */
export function decoded<Value>(decode: () => Value, ...refusals: readonly unknown[]): Value | undefined {
  try {
    return decode();
  } catch (error) {
    if (error instanceof Error && refusals.includes(error.constructor) && error.message !== '') return undefined;
    throw error;
  }
}

export function textSeeds(...texts: readonly string[]): readonly Uint8Array[] {
  return texts.map((text) => Buffer.from(text));
}
