// Java's regular expressions and replacements.
import { translateJavaPattern } from '@naru/config/java-pattern';
import { ConnectError } from '../api/errors.ts';

/** A compiled Java regular expression. */
export interface JavaPattern {
  /** Matches the whole text, as Java's `Matcher.matches` does. */
  readonly whole: RegExp;
  /** Finds the first match, as Java's `Matcher.find` does. */
  readonly first: RegExp;
  /** The names of the groups in `first`, in the order of Java's numbers. */
  readonly groups: readonly string[];
}

/** Compiles a pattern in Java's syntax. Throws a `ConnectError` that names what is invalid or not supported. */
export function javaPattern(pattern: string): JavaPattern {
  try {
    // With the flag u, `(?i)` also applies to the names of tables that are not ASCII.
    const { source, groups } = translateJavaPattern(pattern, { flags: 'u' });
    return { first: new RegExp(source, 'v'), whole: new RegExp(`^(?:${source})$`, 'v'), groups };
  } catch (error) {
    throw new ConnectError(`the regular expression is invalid: ${(error as Error).message.split(': ').pop()}`);
  }
}

/** Returns Java's `Matcher.replaceFirst` for a replacement with `$1`, `${name}` and backslash escapes. */
export function javaReplacer({ first, groups }: JavaPattern, replacement: string): (text: string) => string {
  const groupOf = (match: RegExpExecArray, number: number): string =>
    number === 0 ? match[0] : (match.groups![groups[number - 1]!] ?? '');
  const parts = Array.from(
    replacement.matchAll(/\\(.)|\$\{(\w+)\}|\$(\d+)|[^\\$]+|./gs),
    ([token, quoted, name, digits]): ((match: RegExpExecArray) => string) => {
      if (name !== undefined && groups.includes(name)) return (match) => match.groups![name] ?? '';
      // The number of a group has as many digits as the pattern allows, and the other digits are text.
      let size = digits?.length ?? 0;
      while (size > 0 && Number(digits!.slice(0, size)) > groups.length) size--;
      if (size > 0) return (match) => groupOf(match, Number(digits!.slice(0, size))) + digits!.slice(size);
      if (token.length > 1 && token[0] === '$') throw new ConnectError(`the regular expression has no group ${token}`);
      if (token === '$' || token === '\\') throw new ConnectError(`a literal ${token} must be written as \\${token}`);
      return () => quoted ?? token;
    },
  );
  return (text) => {
    const match = first.exec(text);
    if (match === null) return text;
    let result = text.slice(0, match.index);
    for (const part of parts) result += part(match);
    return result + text.slice(match.index + match[0].length);
  };
}
