// JSON Schema prescribes JavaScript's regular expressions, but Confluent's libraries use Java's. Schemas have both.
import { translateJavaPattern } from '@naru/config/java-pattern';
import { BoundedMap } from '../client/cache.ts';

const compiled = new BoundedMap<string, RegExp>(32);

/** Compiles a pattern in Java's syntax, or else in JavaScript's. It matches code points if its syntax permits that. */
export function compilePattern(pattern: string): RegExp {
  if (compiled.get(pattern) === undefined) compiled.set(pattern, compile(pattern, false));
  return compiled.get(pattern)!;
}

/** Returns the pattern, or throws the error of `compilePattern`. It is much faster than compiling a long pattern. */
export function checkPattern(pattern: string): string {
  compile(pattern, true);
  return pattern;
}

function compile(pattern: string, isSyntaxOnly: boolean): RegExp {
  const construct = (source: string, flags: string): RegExp =>
    new RegExp(isSyntaxOnly ? withoutRepeatedProperties(source) : source, flags);
  try {
    // A value is accepted if it is valid in either language.
    return construct(translateJavaPattern(pattern, { hasLenientSpaces: true, isSyntaxOnly }).source, 'v');
  } catch (error) {
    // Without the flag u, an unknown property would be taken as literal text.
    for (const flags of /\\[pP]\{/.test(pattern) ? ['u'] : ['u', '']) {
      try {
        return construct(pattern, flags);
      } catch {
        // The first error is reported.
      }
    }
    throw new Error(`is not a supported regular expression: ${(error as Error).message.split(': ').pop()}`);
  }
}

/** V8 lists the characters of a Unicode property at each occurrence. `\d` is valid wherever a property is. */
function withoutRepeatedProperties(source: string): string {
  const seen = new Set<string>();
  return source.replace(/\\\\|\\p\{([\w=]+)\}/gi, (token, name: string | undefined) => {
    if (name === undefined) return token;
    if (seen.has(name)) return '\\d';
    seen.add(name);
    return token;
  });
}
