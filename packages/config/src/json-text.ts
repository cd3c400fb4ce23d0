import { decodeText } from '@naru/runtime/text';
import { ConfigError } from './config-error.ts';

/** Strings, punctuation, and the words between them. */
const tokenPattern = /"[^"\\]*(?:\\.?[^"\\]*)*"?|[{}[\],:]|[^\s"{}[\],:]+/g;

/**
 * Parses JSON that a person has written. Unlike `JSON.parse`, it refuses a key with two values. Its `ConfigError`
 * begins with `subject` and names the cause, but quotes no value, which may be a password.
 */
export function parseJsonText(bytes: Uint8Array, subject: string): unknown {
  const refusal = (cause: string): ConfigError => new ConfigError('', `${subject} is not valid JSON: ${cause}`);
  let text: string;
  try {
    text = decodeText(bytes);
  } catch (error) {
    throw refusal((error as Error).message);
  }
  const tokens = [...text.matchAll(tokenPattern)];
  const lineOf = (index: number): number => text.slice(0, tokens[index]?.index).split('\n').length;
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    for (const [index, [token]] of tokens.entries()) {
      const mistake = mistakeIn(token, tokens[index + 1]?.[0]);
      if (mistake !== undefined) throw refusal(`line ${lineOf(index)} has ${mistake}`);
    }
    throw refusal((error as Error).message.replace(/, (\.{3})?".*/s, ''));
  }
  /** For each open object, the index of the value of each key. */
  const objects: Map<string, number>[] = [];
  for (const [index, [token]] of tokens.entries()) {
    if (token === '{') objects.push(new Map());
    if (token === '}') objects.pop();
    if (token !== ':') continue;
    const [key, own] = [JSON.parse(tokens[index - 1]?.[0] as string), tokens[index + 1]?.[0] as string];
    const earlier = objects.at(-1)?.get(key);
    if (earlier !== undefined && (tokens[earlier]?.[0] !== own || own === '{' || own === '[')) {
      const lines = `lines ${lineOf(earlier)} and ${lineOf(index)}`;
      throw new ConfigError('', `'${key}' has different values on ${lines} of ${subject}: keep one, or join them`);
    }
    objects.at(-1)?.set(key, index + 1);
  }
  return value;
}

function mistakeIn(token: string, next: string | undefined): string | undefined {
  if (token.startsWith('"')) {
    const isEscaped = !/\\(?!["/bfnrt]|u[\da-f]{4})/i.test(token.replaceAll('\\\\', ''));
    return isEscaped ? undefined : "a backslash that escapes nothing; write a backslash as '\\\\'";
  }
  if (token === ',' && (next === '}' || next === ']')) return `a comma before '${next}'; remove it`;
  if (/\/[/*]|#/.test(token)) return 'a comment; remove it';
  return /^([{}[\],:]|true|false|null|-?\d[\d.eE+-]*)$/.test(token) ? undefined : 'text without double quotation marks';
}
