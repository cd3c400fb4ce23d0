// JSON Schema prescribes JavaScript's regular expressions, but Confluent's libraries use Java's. Schemas have both.
import { translateJavaPattern } from '@naru/config/java-pattern';
import { BoundedMap } from '../client/cache.ts';

const compiled = new BoundedMap<string, RegExp>(32);

/** Compiles a pattern in Java's syntax, or else in JavaScript's. It matches code points if its syntax permits that. */
export function compilePattern(pattern: string): RegExp {
  if (compiled.get(pattern) === undefined) compiled.set(pattern, compile(pattern));
  return compiled.get(pattern)!;
}

function compile(pattern: string): RegExp {
  try {
    // A value is accepted if it is valid in either language.
    return new RegExp(translateJavaPattern(pattern, { hasLenientSpaces: true }).source, 'v');
  } catch (error) {
    // Without the flag u, an unknown property would be taken as literal text.
    for (const flags of /\\[pP]\{/.test(pattern) ? ['u'] : ['u', '']) {
      try {
        return new RegExp(pattern, flags);
      } catch {
        // The first error is reported.
      }
    }
    throw new Error(`is not a supported regular expression: ${(error as Error).message.split(': ').pop()}`);
  }
}
