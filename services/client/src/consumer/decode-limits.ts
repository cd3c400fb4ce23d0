import { DecodeBudget } from '@naru/record';
import type { PollOptions } from './consumer-options.ts';

/** Options of `poll`. */
export interface DecodingPollOptions extends PollOptions {
  /** Protects against untrusted producers. A small compressed batch can decode to 128 MiB. */
  readonly decodeLimits?: DecodeLimits | undefined;
}

/** Limits on the decoded size of batches, which is their decompressed size plus 64 bytes for each record and header. */
export interface DecodeLimits {
  /**
   * The records of a larger batch fail with a `RecordDeserializationError`. A decoded size of up to twelve times the
   * size of the batch is always allowed.
   */
  readonly batchBytes: number;
  /** After decoding this many bytes, the poll starts no further batch and returns, possibly without records. */
  readonly pollBytes: number;
  /** Called with the number of decompressed bytes when the poll returns or throws. */
  readonly onDecompressed?: ((bytes: number) => void) | undefined;
}

/** Runs one poll within the limits. */
export async function withinLimits<Records>(
  { batchBytes, pollBytes, onDecompressed }: DecodeLimits,
  poll: (budget: DecodeBudget) => Promise<Records>,
): Promise<Records> {
  if (!(batchBytes > 0 && pollBytes > 0))
    throw new RangeError('decodeLimits needs a positive batchBytes and pollBytes');
  const budget = new DecodeBudget(pollBytes, batchBytes);
  try {
    return await poll(budget);
  } finally {
    onDecompressed?.(budget.decompressedBytes);
  }
}
