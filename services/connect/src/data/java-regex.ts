// Java's regular expressions, translated to JavaScript's. A construct without an equivalent is refused by name.
import { ConnectError } from '../api/errors.ts';

/** A compiled Java regular expression. */
export interface JavaPattern {
  /** Matches the whole text, as Java's `Matcher.matches` does. */
  readonly whole: RegExp;
  /** Finds the first match, as Java's `Matcher.find` does. */
  readonly first: RegExp;
}

const namedClasses: Readonly<Record<string, string>> = {
  Lower: 'a-z',
  Upper: 'A-Z',
  ASCII: '\\x00-\\x7f',
  Alpha: 'a-zA-Z',
  Digit: '0-9',
  Alnum: 'a-zA-Z0-9',
  Punct: '\\x21-\\x2f\\x3a-\\x40\\x5b-\\x60\\x7b-\\x7e',
  Graph: '\\x21-\\x7e',
  Print: '\\x20-\\x7e',
  Blank: ' \\t',
  Cntrl: '\\x00-\\x1f\\x7f',
  XDigit: '0-9a-fA-F',
  Space: ' \\t-\\r',
};

const escapes = String.raw`\\Q.*?(?:\\E|$)|\\[pP](?:\{\w*\}|.)|\\x\{\w+\}|\\x\w\w|\\u\w{4}|\\.?`;
const tokenOutside = new RegExp(
  String.raw`${escapes}|\[\^?\]?|\(\?(?:<?[=!]|<\w+>|[a-zA-Z-]*[:)>])?|(?:[*+?]|\{\d+(?:,\d*)?\})[?+]?|.`,
  'suy',
);
const tokenInClass = new RegExp(String.raw`${escapes}|\[\^?\]?|&&|.`, 'suy');

/** Compiles a pattern in Java's syntax. Throws a `ConnectError` that names what is invalid or not supported. */
export function javaPattern(pattern: string): JavaPattern {
  const [prefix = '', flags = ''] = /^\(\?([is]+)\)/.exec(pattern) ?? [];
  let source = '';
  let depth = 0;
  let endsWithCharacter = false;
  for (let at = prefix.length; at < pattern.length; ) {
    const tokens = depth > 0 ? tokenInClass : tokenOutside;
    tokens.lastIndex = at;
    const [token] = tokens.exec(pattern)!;
    at += token.length;
    const isRange: boolean = depth > 0 && token === '-' && endsWithCharacter && !'[]'.includes(pattern[at] ?? '');
    const endsRange: boolean = source.endsWith('}-');
    // Each class is nested in another one, because JavaScript's && does not accept a range as an operand.
    // Node 20 loses the ^ of an outermost class in a repeated group, hence the third level.
    if (token[0] === '[') source += `[${token.replace(']', '')}[${token.endsWith(']') ? literal(']') : ''}`;
    else if (isRange) source += '-';
    else if (token[0] === '\\') source += escaped(token, depth > 0);
    else if (depth > 0) source += token === ']' ? ']]]' : token === '&&' ? ']&&[' : literal(token);
    else source += operator(token);
    if (token[0] === '[') depth++;
    else if (token === ']' && depth > 0) depth--;
    endsWithCharacter = !endsRange && /\\u\{\w+\}$/.test(source.slice(-10));
  }
  source = readable(source);
  try {
    const allFlags = [...new Set(`${flags}v`)].join('');
    return { first: new RegExp(source, allFlags), whole: new RegExp(`^(?:${source})$`, allFlags) };
  } catch (error) {
    throw new ConnectError(`the regular expression is invalid: ${(error as Error).message.split(': ').pop()}`);
  }
}

/** Undoes the escapes of the characters in topic names, because messages of the consumer show the pattern. */
function readable(source: string): string {
  return source.replace(/\\u\{([2-7][\da-f])\}/g, (whole, code: string, at: number) => {
    const character = String.fromCharCode(Number.parseInt(code, 16));
    const isInClass = source.slice(0, at).split('[').length > source.slice(0, at).split(']').length;
    if (character === '.' || (character === '-' && isInClass)) return `\\${character}`;
    return /[\w-]/.test(character) ? character : whole;
  });
}

function literal(text: string): string {
  return Array.from(text, (character) => `\\u{${character.codePointAt(0)!.toString(16)}}`).join('');
}

function unsupported(what: string, token: string): ConnectError {
  return new ConnectError(`the ${what} ${token} is not supported in a regular expression`);
}

function operator(token: string): string {
  if (/^[*+?{].*\+$/.test(token)) throw unsupported('possessive quantifier', token);
  if (token === '(?>') throw unsupported('atomic group', token);
  if (/^\(\?[a-zA-Z-]/.test(token)) throw unsupported('flag', `${token}, other than a leading (?i) or (?s),`);
  return /^[()|.^$*+?{]/.test(token) ? token : literal(token);
}

function escaped(token: string, isInClass: boolean): string {
  const [, letter = '', rest = ''] = /^\\(.?)(.*)$/su.exec(token)!;
  const argument = rest.replace(/^\{|\}$/g, '');
  if (letter === '') throw new ConnectError('the regular expression ends with a backslash');
  if (!/[a-zA-Z0-9]/.test(letter)) return literal(letter);
  if (letter === 'Q') return literal(rest.replace(/\\E$/, ''));
  if (letter === 'x' || letter === 'u') return `\\u{${argument}}`;
  if ('dDwW'.includes(letter)) return token;
  if ('tnrf'.includes(letter)) return literal(JSON.parse(`"${token}"`));
  if ('sS'.includes(letter)) return `[[${letter === 'S' ? '^' : ''}${namedClasses.Space}]]`;
  if ('pP'.includes(letter)) {
    if (Object.hasOwn(namedClasses, argument)) return `[[${letter === 'P' ? '^' : ''}${namedClasses[argument]}]]`;
    if (/^[LMNPSZC][a-z]?$/.test(argument)) return `\\${letter}{${argument}}`;
  }
  // Topic names and table names have no line breaks, before which Java's $ and \Z would also match.
  const anchor = isInClass ? undefined : { b: '\\b', B: '\\B', A: '^', z: '$', Z: '$' }[letter];
  if (anchor === undefined) throw unsupported(/[1-9k]/.test(letter) ? 'back reference' : 'escape', token);
  return anchor;
}

/** Returns Java's `Matcher.replaceFirst` for a replacement with `$1`, `${name}` and backslash escapes. */
export function javaReplacer({ first }: JavaPattern, replacement: string): (text: string) => string {
  const empty = new RegExp(`|${first.source}`, first.flags).exec('')!;
  const parts = Array.from(
    replacement.matchAll(/\\(.)|\$\{(\w+)\}|\$(\d+)|[^\\$]+|./gs),
    ([token, quoted, name, digits]): ((match: RegExpExecArray) => string) => {
      if (name !== undefined && name in (empty.groups ?? {})) return (match) => match.groups![name] ?? '';
      // The number of a group has as many digits as the pattern allows, and the other digits are text.
      let size = digits?.length ?? 0;
      while (size > 0 && Number(digits!.slice(0, size)) >= empty.length) size--;
      if (size > 0) return (match) => (match[Number(digits!.slice(0, size))] ?? '') + digits!.slice(size);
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
