import { ConfigError } from './config-error.ts';
import { decodeJavaFile } from './java-text.ts';

/** One login module in a section of a JAAS file. */
export interface LoginModule {
  /** The name of the class without its package, such as `PlainLoginModule`. */
  readonly name: string;
  readonly optionNames: readonly string[];
  /** The module with its options, as a value for `sasl.jaas.config`. It contains passwords. */
  readonly text: string;
}

/** The login modules of a JAAS file, by the name of their section, such as `KafkaServer`. */
export type JaasSections = ReadonlyMap<string, readonly LoginModule[]>;

interface Token {
  readonly kind: 'mark' | 'word' | 'quoted';
  /** For a quoted token, the text between the quotes with its escape sequences. */
  readonly text: string;
  readonly line: number;
}

const sizeMax = 4 * 1_024 * 1_024;

/**
 * Reads a file of `java.security.auth.login.config`. `${name}` in a value is replaced if `properties` has that name, as
 * Java does with system properties. Throws a `ConfigError` that names the line, but never quotes it.
 */
export function readJaasFile(bytes: Uint8Array, properties: ReadonlyMap<string, string> = new Map()): JaasSections {
  if (bytes.length > sizeMax) throw new ConfigError('', 'this is not a JAAS file: it is larger than 4 MiB');
  const tokens = new Tokens(decodeJavaFile(bytes).text);
  const sections = new Map<string, LoginModule[]>();
  while (!tokens.isAtEnd) {
    const { text: name, line } = tokens.value('the name of a section, such as KafkaServer');
    if (sections.has(name)) throw new ConfigError('', `line ${line}: the file already has this section: merge the two`);
    tokens.expect('{', "'{' after the name of the section");
    const modules: LoginModule[] = [];
    while (!tokens.skip('}')) modules.push(moduleOf(tokens, properties));
    tokens.skip(';');
    sections.set(name, modules);
  }
  return sections;
}

function moduleOf(tokens: Tokens, properties: ReadonlyMap<string, string>): LoginModule {
  const className = tokens.value("the class of a login module, or '}'", /^[\w$.]*\w$/).text;
  const flag = tokens.value("'required' after the class", /^(required|requisite|sufficient|optional)$/i).text;
  const options = new Map<string, string>();
  while (!tokens.skip(';')) {
    const name = tokens.value("an option, or ';' after the last option", /^[^\s"'\\]+$/).text;
    tokens.expect('=', `name="value", or ';' after the last option`);
    const value = tokens.value('a value in double quotes').text;
    const expand = (all: string, key: string): string => properties.get(key)?.replace(/[\\"]/g, '\\$&') ?? all;
    // A value in single quotes may contain double quotes.
    const quoted = value.replace(/\\.|"/gs, (part) => (part === '"' ? '\\"' : part));
    options.set(name, quoted.replace(/\$\{([\w.-]{1,200})\}/g, expand));
  }
  const written = Array.from(options, ([name, value]) => ` ${name}="${value}"`).join('');
  const name = className.slice(className.lastIndexOf('.') + 1);
  return { name, optionNames: [...options.keys()], text: `${className} ${flag}${written};` };
}

const token =
  /\s+|\/\/[^\r\n]*|\/\*[\s\S]*?\*\/|(?<mark>[={};])|(?<word>[\p{L}\p{N}_$.*-]+)|"(?<double>(?:[^"\\\r\n]|\\.){0,65536})"|'(?<single>(?:[^'\\\r\n]|\\.){0,65536})'/uy;

class Tokens {
  readonly #tokens: Token[] = [];
  #at = 0;

  constructor(text: string) {
    let line = 1;
    for (token.lastIndex = 0; token.lastIndex < text.length; ) {
      const match = token.exec(text);
      if (match === null) {
        const fix = 'enclose each value in straight double quotes on one line, and begin comments with //';
        throw new ConfigError('', `line ${line} has an unexpected character: ${fix}`);
      }
      const { mark, word, double, single } = match.groups ?? {};
      const found = mark ?? word ?? double ?? single;
      if (found !== undefined) this.#tokens.push({ kind: mark ? 'mark' : word ? 'word' : 'quoted', text: found, line });
      line += match[0].match(/\r\n|\n|\r/g)?.length ?? 0;
    }
  }

  get isAtEnd(): boolean {
    return this.#at === this.#tokens.length;
  }

  /** Consumes the next token if it is this mark. */
  skip(mark: string): boolean {
    const next = this.#tokens[this.#at];
    const isMark = next?.kind === 'mark' && next.text === mark;
    if (isMark) this.#at++;
    return isMark;
  }

  expect(mark: string, wanted: string): void {
    if (!this.skip(mark)) throw this.#unexpected(wanted);
  }

  /** Consumes a word or a quoted text. */
  value(wanted: string, form = /^/): Token {
    const next = this.#tokens[this.#at];
    if (next === undefined || next.kind === 'mark' || !form.test(next.text)) throw this.#unexpected(wanted);
    this.#at++;
    return next;
  }

  #unexpected(wanted: string): ConfigError {
    const next = this.#tokens[this.#at];
    return new ConfigError(
      '',
      `${next === undefined ? 'the end of the file' : `line ${next.line}`}: expected ${wanted}`,
    );
  }
}
