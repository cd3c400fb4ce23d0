import { RE2JS } from 're2js';

/**
 * Compiles a pattern in the syntax of RE2. Throws `RE2JSException`.
 *
 * At each `[:` in a character class, the library searches the rest of the pattern for `:]`, which takes quadratic time
 * if there is none. Such a colon is a literal, so escaping it avoids the search without changing the meaning.
 */
export function compilePattern(source: string): RE2JS {
  const lastEnd = source.lastIndexOf(':]');
  return RE2JS.compile(
    source.replace(/\\Q.*?(?:\\E|$)|\\.|\[:/gs, (token, at: number) =>
      token === '[:' && at > lastEnd ? '[\\:' : token,
    ),
  );
}
