import { RE2JSException } from 're2js';
import { compilePattern } from '../../compile-pattern.ts';

/** The library folds the case of a range character by character, so wide ranges block the broker. */
const foldedCharactersMax = 500_000;
/** Unicode has no letters with case beyond its second plane, and the library skips that part of a range. */
const foldedCodeMax = 0x1ffff;

/**
 * Compiles the pattern of a subscription. As in Kafka, the syntax is RE2, which matches any pattern in linear time.
 * Returns undefined if the pattern is invalid, or if it ignores case and its ranges cover too many characters.
 */
export function topicPattern(
  source: string,
  charactersMax: number = foldedCharactersMax,
): ((topic: string) => boolean) | undefined {
  if (/\(\?[msU]*i/.test(source) && charactersInRanges(source) > charactersMax) return undefined;
  try {
    const pattern = compilePattern(source);
    return (topic) => pattern.matches(topic);
  } catch (error) {
    if (error instanceof RE2JSException) return undefined;
    throw error;
  }
}

/** An estimate, which takes every hyphen after the start of the first character class for a range. */
function charactersInRanges(source: string): number {
  let [count, previous, beforePrevious] = [0, 0, 0];
  for (const [, hex, character = ''] of source.replace(/^[^[]*/, '').matchAll(/\\x\{([\da-f]+)\}|\\?(.)/gisu)) {
    const code = Math.min(hex === undefined ? character.codePointAt(0)! : Number.parseInt(hex, 16), foldedCodeMax);
    if (previous === '-'.charCodeAt(0)) count += Math.max(0, code - beforePrevious + 1);
    [beforePrevious, previous] = [previous, code];
  }
  return count;
}
