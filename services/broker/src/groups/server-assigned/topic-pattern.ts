import { RE2JSException } from 're2js';
import { compilePattern } from '../../compile-pattern.ts';
import { patternSize } from './pattern-size.ts';

/** The length of the longest string in Kafka's protocol. The library's own limit allows a gigabyte of memory. */
const requestSizeMax = 32_767;

/**
 * Compiles the pattern of a subscription. As in Kafka, the syntax is RE2, which matches any pattern in linear time.
 * Returns undefined if the pattern is invalid or too large.
 */
export function topicPattern(
  source: string,
  sizeMax: number = requestSizeMax,
): ((topic: string) => boolean) | undefined {
  if (source.length > sizeMax || patternSize(source) > sizeMax) return undefined;
  try {
    const pattern = compilePattern(source);
    return (topic) => pattern.matches(topic);
  } catch (error) {
    if (error instanceof RE2JSException) return undefined;
    throw error;
  }
}

/** A pattern of this size compiles, or matches one name, within a few milliseconds. */
const mainThreadSizeMax = 500;

/** The library cannot yield, so such a pattern is compiled and matched only by `matchTopicsTask`. */
export function isCostly(source: string): boolean {
  return source.length > mainThreadSizeMax || patternSize(source) > mainThreadSizeMax;
}
