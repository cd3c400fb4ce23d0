// `JSON.parse` rounds numbers, and Node 20 does not pass their source text to a reviver. The text is therefore parsed a
// second time with its numbers in quotes.

export interface NumberReviver {
  /** Returns the value of a number. `name` is the nearest property that contains it. */
  number(value: number, spelling: string, name: string): unknown;
  /**
   * Finds the numbers that matter, so that the others may be skipped. It is global, and captures the character before
   * the number, and the number. It may also match inside a string.
   */
  readonly candidates?: RegExp;
  /** Returns the value of a number or a string that `jsonMark` follows. */
  marked?(value: number | string, spelling: string): unknown;
}

/** It is white space, so a text with this mark has the same value for every other parser. */
export const jsonMark = '\t \t';

const token = String.raw`"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*`;
const tokens = new RegExp(token, 'g');
const markedTokens = new RegExp(`(${token})(${jsonMark})?`, 'g');

/** Replaces the numbers in `value`, which `JSON.parse` has returned for `text`. Objects are changed in place. */
export function reviveNumbers(value: unknown, text: string, reviver: NumberReviver): unknown {
  const revive = (part: unknown, source: unknown, name: string): unknown => {
    if (typeof part === 'number' && typeof source === 'string') return reviver.number(part, source, name);
    if (typeof part !== 'object' || part === null)
      return Array.isArray(source) ? reviver.marked!(part as number | string, source[0]) : part;
    const members = part as Record<string, unknown>;
    for (const key of Object.keys(members))
      members[key] = revive(members[key], (source as typeof members)[key], Array.isArray(part) ? name : key);
    return part;
  };
  return revive(value, parseQuoted(text, reviver), '');
}

/** Parses the text with its numbers in quotes, and with each marked value in an array. */
function parseQuoted(text: string, { candidates, marked }: NumberReviver): unknown {
  if (marked)
    return JSON.parse(text.replace(markedTokens, (_, one, mark) => (mark ? `[${quoted(one)}]` : quoted(one))));
  try {
    if (candidates) return JSON.parse(text.replace(candidates, '$1"$2"'));
  } catch {
    // A match inside a string always breaks the syntax. Skipping the strings is slower.
  }
  return JSON.parse(text.replace(tokens, quoted));
}

function quoted(one: string): string {
  return one[0] === '"' ? one : `"${one}"`;
}
