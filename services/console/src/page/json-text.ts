/** A string, a bracket, a comma, a colon, or a number or word. */
const tokens = /"(?:[^"\\]|\\.)*"|[[\]{},:]|[^\s[\]{},:"]+/g;

/**
 * Indents JSON without parsing its values, because a browser would round long numbers and drop duplicate names. Returns
 * undefined if the text is not JSON.
 */
export function indentedJson(text: string): string | undefined {
  if (!/^\s*[[{]/.test(text) || !isJson(text)) return undefined;
  let result = '';
  let depth = 0;
  let last = '';
  const line = (): string => `\n${'  '.repeat(depth)}`;
  for (const [token] of text.matchAll(tokens)) {
    const isClosing = token === '}' || token === ']';
    const isOpen = last === '{' || last === '[';
    if (isClosing) depth--;
    if (isClosing ? !isOpen : isOpen || last === ',') result += line();
    result += token === ':' ? ': ' : token;
    if (token === '{' || token === '[') depth++;
    last = token;
  }
  return result;
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
