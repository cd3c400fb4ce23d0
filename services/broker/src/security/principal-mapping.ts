import type { RE2JS } from 're2js';
import { compilePattern } from '../compile-pattern.ts';
import { type Principal, userPrincipal } from './principal.ts';

/** The principal of a certificate's subject; undefined if no rule matches it. */
export type PrincipalMapping = (subject: string) => Principal | undefined;

type Rule = (subject: string) => string | undefined;

const ruleForm = /\s*(?:(DEFAULT)|RULE:((?:\\.|[^\\/])*)\/((?:\\.|[^\\/])*)\/([LU]?))\s*(?:,|$)/y;

/**
 * Parses `ssl.principal.mapping.rules` (KIP-371). The patterns run in linear time, because subjects are untrusted
 * input. Throws an `Error` that names the invalid rule.
 */
export function parsePrincipalMapping(text: string): PrincipalMapping {
  const rules: Rule[] = [];
  const trimmed = text.trim();
  ruleForm.lastIndex = 0;
  while (ruleForm.lastIndex < trimmed.length) {
    const at = ruleForm.lastIndex;
    const match = ruleForm.exec(trimmed);
    if (match === null) {
      const form =
        'each rule is DEFAULT or RULE:pattern/replacement/, optionally followed by L or U, and rules are separated by commas';
      throw new Error(`cannot read '${trimmed.slice(at).trim()}': ${form}`);
    }
    const [, isDefault, pattern = '', replacement = '', letters = ''] = match;
    rules.push(isDefault === undefined ? ruleOf(pattern, replacement, letters) : (subject) => subject);
  }
  return (subject) => {
    for (const rule of rules) {
      const name = rule(subject);
      if (name !== undefined) return userPrincipal(name);
    }
    return undefined;
  };
}

function ruleOf(pattern: string, replacement: string, letters: string): Rule {
  let compiled: RE2JS;
  try {
    compiled = compilePattern(pattern);
  } catch (error) {
    const hint = /\(\?[=!<]|\\\d/.test(pattern) ? '; look-ahead and back references are not supported' : '';
    throw new Error(`the pattern '${pattern}' cannot be used: ${(error as Error).message}${hint}`);
  }
  return (subject) => {
    if (!compiled.matches(subject)) return undefined;
    const name = replaceMatches(compiled, subject, replacement);
    if (letters === 'L') return name.toLowerCase();
    return letters === 'U' ? name.toUpperCase() : name;
  };
}

/**
 * Behaves like Java's `replaceAll`, in which a pattern that also matches the empty string at the end is replaced there
 * again.
 */
function replaceMatches(pattern: RE2JS, subject: string, replacement: string): string {
  const matcher = pattern.matcher(subject);
  let name = '';
  let at = 0;
  while (matcher.find()) {
    name += subject.slice(at, matcher.start()) + expand(replacement, matcher);
    at = matcher.end();
  }
  return name + subject.slice(at);
}

/** `$1` is the first group, `\x` is x. A reference to a group that does not exist is ordinary text, as in Kafka. */
function expand(replacement: string, matcher: ReturnType<RE2JS['matcher']>): string {
  const groups = matcher.groupCount();
  return replacement.replace(/\\([\s\S])|\$(\d+)/g, (whole, escaped: string | undefined, digits = '') => {
    if (escaped !== undefined) return escaped;
    let [group, length] = [0, 0];
    while (length < digits.length && 10 * group + Number(digits[length]) <= groups)
      group = 10 * group + Number(digits[length++]);
    return length === 0 ? whole : (matcher.group(group) ?? '') + digits.slice(length);
  });
}
