export type Token = readonly [text: string, kind: 'name' | 'string' | 'number' | 'word' | 'comment' | undefined];

/** A string, which may be truncated, a bracket, a comma, a colon, or a number or word. */
const jsonTokens = /"[^"\\]*(?:\\.?[^"\\]*)*"?|[[\]{},:]|[^\s[\]{},:"]+/g;
const indentMax = 40;

/** Indents JSON, or its beginning, without parsing it. A browser would round long numbers and drop duplicate names. */
export function indentedJson(text: string): string {
  let result = '';
  let depth = 0;
  let last = '';
  for (const [token] of text.matchAll(jsonTokens)) {
    const isClosing = token === '}' || token === ']';
    const isOpen = last === '{' || last === '[';
    if (isClosing) depth = Math.max(0, depth - 1);
    if (isClosing ? !isOpen : isOpen || last === ',') result += `\n${'  '.repeat(Math.min(depth, indentMax))}`;
    result += token === ':' ? ': ' : token;
    if (token === '{' || token === '[') depth++;
    last = token;
  }
  return result;
}

export function compactJson(text: string): string {
  return text.match(jsonTokens)?.join('') ?? '';
}

const coloured =
  /("[^"\\\n]*(?:\\.[^"\\\n]*)*"?)(?=(\s*:)?)|(-?\b\d[\d.eE+-]*)|(\/\/.*)|\b(?:true|false|null|syntax|package|import|option|message|enum|oneof|repeated|optional|required|reserved|map)\b/g;

/** Splits JSON or a Protobuf schema for colouring. The tokens add up to the text. */
export function tokensOf(text: string): Token[] {
  const tokens: Token[] = [];
  let end = 0;
  for (const { index, 0: token, 1: string, 2: colon, 3: number, 4: comment } of text.matchAll(coloured)) {
    const kind = colon ? 'name' : string ? 'string' : number ? 'number' : comment ? 'comment' : 'word';
    tokens.push([text.slice(end, index), undefined], [token, kind]);
    end = index + token.length;
  }
  return [...tokens, [text.slice(end), undefined]];
}

/** Formats hexadecimal digits like `hexdump -C`. */
export function hexDump(digits: string): string {
  const lines = (digits.match(/.{1,32}/g) ?? []).map((line, index) => {
    const bytes = line.match(/../g) ?? [];
    const characters = String.fromCharCode(...bytes.map((byte) => Number.parseInt(byte, 16))).replace(/[^ -~]/g, '.');
    return `${(16 * index).toString(16).padStart(8, '0')}  ${bytes.join(' ').padEnd(48)} ${characters}`;
  });
  return lines.join('\n');
}
