/** One entry of a `sasl.jaas.config`: a login module in Java's notation, with its options. */
export interface JaasEntry {
  /** The name of the class without its package, such as `PlainLoginModule`. */
  readonly module: string;
  readonly options: ReadonlyMap<string, string>;
}

export const jaasForm = 'MODULE required name="value" …;';

const token =
  /\s*(?:(?<mark>[=;])|(?<word>[\w$.-]+)|"(?<double>(?:[^"\\\r\n]|\\.)*)"|'(?<single>(?:[^'\\\r\n]|\\.)*)')/y;
const flags = ['required', 'requisite', 'sufficient', 'optional'];

/**
 * Parses `org…PlainLoginModule required username="alice" password="…";`. Returns undefined for any other input. The
 * text contains passwords, so error messages must not include it.
 */
export function parseJaas(text: string): JaasEntry | undefined {
  const tokens = tokensOf(text.trim()) ?? [];
  const [module, flag] = tokens;
  if (module?.kind !== 'word' || flag?.kind !== 'word' || !flags.includes(flag.text.toLowerCase())) return undefined;
  const options = new Map<string, string>();
  let at = 2;
  for (; at < tokens.length - 1; at += 3) {
    const [name, equals, value] = tokens.slice(at, at + 3);
    if (name?.kind !== 'word' || equals?.text !== '=' || value === undefined || value.kind === 'mark') return undefined;
    options.set(name.text, value.text);
  }
  const isEnded = tokens[at]?.kind === 'mark' && tokens[at]?.text === ';';
  const name = module.text.slice(module.text.lastIndexOf('.') + 1);
  return isEnded && name !== '' ? { module: name, options } : undefined;
}

interface Token {
  readonly kind: 'mark' | 'word' | 'quoted';
  readonly text: string;
}

function tokensOf(text: string): Token[] | undefined {
  const tokens: Token[] = [];
  for (token.lastIndex = 0; token.lastIndex < text.length; ) {
    const { mark, word, double, single } = token.exec(text)?.groups ?? {};
    if (mark !== undefined) tokens.push({ kind: 'mark', text: mark });
    else if (word !== undefined) tokens.push({ kind: 'word', text: word });
    else if (double === undefined && single === undefined) return undefined;
    else tokens.push({ kind: 'quoted', text: unescaped(double ?? single ?? '') });
  }
  return tokens;
}

const controls: Readonly<Record<string, string>> = { a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' };

/** Resolves the escape sequences of Java's tokenizer. */
function unescaped(text: string): string {
  return text.replace(/\\([0-3][0-7]{2}|[0-7]{1,2}|.)/g, (_, escaped: string) =>
    /^[0-7]/.test(escaped) ? String.fromCharCode(Number.parseInt(escaped, 8)) : (controls[escaped] ?? escaped),
  );
}
