import { RE2JSException } from 're2js';
import { compilePattern } from '../../compile-pattern.ts';

/** The library folds the case of a range character by character, which blocks the broker for milliseconds per range. */
const foldedRangesMax = 8;

/**
 * Compiles the pattern of a subscription. As in Kafka, the syntax is RE2, which matches any pattern in linear time.
 * Returns undefined if the pattern is invalid, or if it ignores case and has too many ranges that end beyond ASCII.
 */
export function topicPattern(
  source: string,
  rangesMax: number = foldedRangesMax,
): ((topic: string) => boolean) | undefined {
  // A hyphen can form a range only after a character class has begun.
  const wideRanges = source.replace(/^[^[]*/, '').match(/-(?:\\?[^\0-\x7f]|\\x\{0*[1-9a-f][\da-f]{2})/gi) ?? [];
  if (wideRanges.length > rangesMax && /\(\?[msU]*i/.test(source)) return undefined;
  try {
    const pattern = compilePattern(source);
    return (topic) => pattern.matches(topic);
  } catch (error) {
    if (error instanceof RE2JSException) return undefined;
    throw error;
  }
}
