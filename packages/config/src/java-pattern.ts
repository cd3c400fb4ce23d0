// Translates Java's regular expressions to JavaScript's.

export interface PatternOptions {
  /** Java's flags at the start of the pattern, such as `iu`. */
  readonly flags?: string;
  /** Whether a character that only JavaScript counts as a space matches both `\s` and `\S`. */
  readonly hasLenientSpaces?: boolean;
  /** Omits the other cases of letters, which are expensive to find. The result serves only to check the syntax. */
  readonly isSyntaxOnly?: boolean;
}

export interface TranslatedPattern {
  /** It needs the flag v. The constructor of `RegExp` may still find it invalid. */
  readonly source: string;
  /** The names that Java's groups have in `source`, in the order of their numbers. */
  readonly groups: readonly string[];
}

/** Throws if the pattern is invalid, or has a construct without an equivalent. */
export function translateJavaPattern(pattern: string, options: PatternOptions = {}): TranslatedPattern {
  return new Translator(pattern, options).translate();
}

const lineEnds = String.raw`\n\r\x85\u2028\u2029`;
const lastLineEnd = String.raw`(?=(?:\r\n|[${lineEnds}])?$)`;
const anchors: Readonly<Record<string, string>> = {
  A: '^',
  G: '^',
  z: '$',
  Z: lastLineEnd,
  b: '\\b',
  B: '\\B',
  R: String.raw`(?:\r\n|[\v\f${lineEnds}])`,
};
const controls: Readonly<Record<string, number>> = { t: 9, n: 10, f: 12, r: 13, a: 7, e: 27 };

/** The members of Java's classes, and their members with the flag U. */
const classes = new Map<string, readonly [ascii: string, unicode?: string]>([
  ['\\d', ['\\d', '\\p{Nd}']],
  ['\\w', ['\\w', String.raw`\p{Alpha}\p{M}\p{Nd}\p{Pc}\p{Join_C}`]],
  ['\\s', [' \\t-\\r', '\\p{space}']],
  ['\\h', ['\\t\\u180e\\p{Zs}']],
  ['\\v', [`\\v\\f${lineEnds}`]],
  ['Lower', ['a-z', '\\p{Lower}']],
  ['Upper', ['A-Z', '\\p{Upper}']],
  ['Alpha', ['a-zA-Z', '\\p{Alpha}']],
  ['Digit', ['\\d', '\\p{Nd}']],
  ['Alnum', ['a-zA-Z\\d', '\\p{Alpha}\\p{Nd}']],
  ['Punct', ['[[!-~]--[a-zA-Z\\d]]', '\\p{P}']],
  ['Graph', ['!-~', String.raw`[^\p{space}\p{Cc}\p{Cs}\p{Cn}]`]],
  ['Print', [' -~', String.raw`[^\p{Zl}\p{Zp}\p{Cc}\p{Cs}\p{Cn}]`]],
  ['Blank', [' \\t', '\\t\\p{Zs}']],
  ['Cntrl', ['\\x00-\\x1f\\x7f', '\\p{Cc}']],
  ['XDigit', ['\\da-fA-F', '\\p{Nd}\\p{Hex}']],
  ['Space', [' \\t-\\r', '\\p{space}']],
]);

/** The characters of topic names stay readable, because messages show the pattern. */
function literal(code: number): string {
  const character = String.fromCodePoint(code);
  if (character === '.') return '\\.';
  return /\w/.test(character) ? character : `\\u{${code.toString(16)}}`;
}

/** With the flag v, Node 20 loses the ^ of a class in a repeated group. */
const classOf = (members: string, isNegated: boolean): string =>
  isNegated ? `[\\p{Any}--[${members}]]` : `[${members}]`;
const asciiLetters = lettersBelow(0x80);
let allLetters: string | undefined;
const otherCases = new Map<string, string>();
const otherCasesMax = 4_096;
/**
 * V8's compiler follows every path through consecutive optional parts, which takes minutes for a hundred of them. It
 * stops at a backreference, so an empty one is inserted after this many quantifiers and groups.
 */
const branchesMax = 16;

/** Returns the characters that have another case. */
function lettersBelow(length: number): string {
  return Array.from({ length }, (_, code) => String.fromCodePoint(code))
    .join('')
    .replace(/\P{CWCM}+/gu, '');
}

/** Node 20 has no flags within a pattern, so their effects are spelled out. */
class Translator {
  readonly #pattern: string;
  #position = 0;
  #flags: string;
  readonly #options: PatternOptions;
  /** All groups receive names, because those that imitate atomic groups would shift the numbers. */
  readonly #groups: string[] = [];
  #atomicGroups = 0;
  #branches = 0;

  constructor(pattern: string, options: PatternOptions) {
    this.#flags = options.flags ?? '';
    this.#options = options;
    this.#pattern = pattern.replace(/\\Q(.*?)(?:\\E|$)|\\./gs, (token, quoted?: string) =>
      quoted === undefined ? token : quoted.replace(/./gsu, (one) => `\\x{${one.codePointAt(0)!.toString(16)}}`),
    );
  }

  translate(): TranslatedPattern {
    const source = this.#sequence();
    return this.#position < this.#pattern.length ? this.#fail() : { source, groups: this.#groups };
  }

  #fail(): never {
    const rest = this.#pattern.slice(this.#position, this.#position + 20);
    throw new Error(rest === '' ? 'it ends too early' : `unexpected ${rest}`);
  }

  #take(token: RegExp): RegExpExecArray | null {
    // Spaces precede `#` in ASCII.
    if (this.#pattern.charAt(this.#position) <= '#' && this.#flags.includes('x'))
      this.#position += /^(?:[ \t-\r]|#.*)*/.exec(this.#pattern.slice(this.#position))![0].length;
    token.lastIndex = this.#position;
    const match = token.exec(this.#pattern);
    if (match) this.#position = token.lastIndex;
    return match;
  }

  #sequence(): string {
    let source = '';
    while (!this.#take(/(?=\))|$/y)) {
      const atom = this.#atom();
      const [, count, mode] = (atom !== '|' && this.#take(/([*+?]|\{\d+(?:,\d*)?\})([?+]?)/y)) || [];
      const repeated = `${/^[\w.]$/.test(atom) ? atom : `(?:${atom})`}${count}`;
      source += !count ? atom : mode === '+' ? this.#atomic(repeated) : repeated + mode;
      if ((count || atom.startsWith('(')) && ++this.#branches % branchesMax === 0) source += this.#atomic('');
    }
    return source;
  }

  /** A lookahead is never entered again, so what it has captured cannot be given back. */
  #atomic(source: string): string {
    const name = `$a${this.#atomicGroups++}`;
    return `(?=(?<${name}>${source}))\\k<${name}>`;
  }

  #atom(): string {
    // Most characters are literals, which need none of the attempts below.
    if (this.#take(/(?=[^-|(.^$*+?[\\])/y)) return this.#folded(this.#character());
    const ends = this.#flags.includes('d') ? '\\n' : lineEnds;
    if (this.#take(/\|/y)) return '|';
    if (this.#take(/-/y)) return '-';
    if (this.#take(/\(/y)) return this.#group();
    if (this.#take(/\./y))
      return this.#flags.includes('s') ? '[\\s\\S]' : this.#flags.includes('d') ? classOf('\\n', true) : '.';
    if (this.#take(/\^/y)) return this.#flags.includes('m') ? `(?<=^|[${ends}])(?!$)` : '^';
    if (this.#take(/\$/y)) return this.#flags.includes('m') ? `(?=[${ends}]|$)` : lastLineEnd;
    const anchor = this.#take(/\\([AGzZbBR])/y);
    if (anchor) return anchors[anchor[1]!]!;
    const back = !this.#flags.includes('i') && this.#take(/\\([1-9]\d?)|\\k<(\w+)>/y);
    if (back) return `\\k<${back[2] ?? this.#groups[Number(back[1]) - 1] ?? this.#fail()}>`;
    if (this.#take(/(?=[*+?])/y)) this.#fail();
    return this.#set(false) ?? this.#folded(this.#character());
  }

  #group(): string {
    const outer = this.#flags;
    const [, on = '', off = '', end] = this.#take(/\?([idmsuxU]*)(?:-([idmsuxU]*))?([:)])/y) ?? [];
    this.#flags = [...new Set(outer + on)].filter((flag) => !off.includes(flag)).join('');
    if (end === ')') return '';
    let opening = end ? '?:' : this.#take(/\?(?:<?[=!]|>)/y)?.[0];
    if (opening === undefined) {
      this.#groups.push(this.#take(/\?<(\w+)>/y)?.[1] ?? `$g${this.#groups.length}`);
      opening = `?<${this.#groups.at(-1)}>`;
    }
    const body = this.#sequence();
    if (!this.#take(/\)/y)) this.#fail();
    this.#flags = outer;
    return opening === '?>' ? this.#atomic(body) : `(${opening}${body})`;
  }

  /** Translates a class of characters, if one follows. `isExcluded` says that the enclosing class is negated. */
  #set(isExcluded: boolean): string | undefined {
    const bracket = this.#take(/\[(\^?)/y);
    if (bracket) return classOf(this.#members(isExcluded !== (bracket[1] === '^')), bracket[1] === '^');
    const [token, braced, letter] = this.#take(/\\[dwshv]|\\p(?:\{([^}]*)\}|(\w))/iy) ?? [];
    if (token === undefined) return undefined;
    const [name, isNegated] = [braced ?? letter ?? token.toLowerCase(), token[1]! < 'a'];
    const known = classes.get(name.replace(/^Is/, ''));
    const members = known?.at(this.#flags.includes('U') || name.startsWith('Is') ? -1 : 0) ?? propertyOf(name);
    const spaces = this.#options.hasLenientSpaces && name === '\\s' && isNegated === isExcluded ? '\\s' : '';
    return classOf(this.#folded(`[${members}${spaces}]`, /^(Is|L[ul])/.test(name)), isNegated);
  }

  #members(isExcluded: boolean): string {
    const operands = [''];
    do {
      if (this.#take(/&&(?!\])/y)) operands.push('');
      operands[operands.length - 1] += this.#set(isExcluded) ?? this.#range();
    } while (!this.#take(/\]/y));
    return operands
      .filter(Boolean)
      .map((members) => `[${members}]`)
      .join('&&');
  }

  #range(): string {
    const first = this.#character();
    return this.#folded(this.#take(/-(?![[\]]|\\[dwsp])/iy) ? `[${first}-${this.#character()}]` : first);
  }

  #character(): string {
    const plain = this.#take(/[^\\]/uy);
    if (plain) return literal(plain[0].codePointAt(0)!);
    const pair = this.#take(/\\ud[89ab]\w\w\\ud[c-f]\w\w/iy);
    if (pair) return pair[0];
    const hex = this.#take(/\\(?:[xu]\{(\w+)\}|x(\w\w)|u(\w{4}))/y);
    if (hex) return `\\u{${hex[1] ?? hex[2] ?? hex[3]}}`;
    const [, octal, control, named, escaped] =
      this.#take(/\\(?:0([0-3]?[0-7]{1,2})|c([@-_])|([tnfrae])|([^a-zA-Z\d]))/uy) ?? this.#fail();
    if (octal) return literal(Number.parseInt(octal, 8));
    return literal(control ? control.charCodeAt(0) ^ 64 : named ? controls[named]! : escaped!.codePointAt(0)!);
  }

  /** With the flag i, adds the other cases of the letters. Java does that beyond ASCII only with the flag u. */
  #folded(set: string, isUnicode = false): string {
    if (!this.#flags.includes('i') || this.#options.isSyntaxOnly) return set;
    const hasAll = isUnicode || /u/i.test(this.#flags);
    const key = `${hasAll} ${set}`;
    if (!otherCases.has(key)) {
      if (otherCases.size === otherCasesMax) otherCases.clear();
      if (hasAll) allLetters ??= lettersBelow(0x1f000);
      const letters = hasAll ? allLetters! : asciiLetters;
      const matching = (source: string, flags: string): string =>
        letters.match(new RegExp(source, flags))?.join('') ?? '';
      otherCases.set(key, matching(`[${matching(set, 'gv')}]`, 'giu'));
    }
    return `[${set}${otherCases.get(key)}]`;
  }
}

/** Translates a category, a binary property or a script. JavaScript does not know Unicode's blocks. */
function propertyOf(written: string): string {
  const name = written.replace(/^(Is|(sc|script|gc|general_category)=)/, '');
  const titled = name.toLowerCase().replace(/(?<![a-z])[a-z]/g, (letter) => letter.toUpperCase());
  for (const candidate of [name, titled, `Script=${titled}`]) {
    try {
      return new RegExp(`\\p{${candidate}}`, 'u').source;
    } catch {
      // The next spelling is tried.
    }
  }
  throw new Error(`the property ${written} is unknown; use a category, a script or a range`);
}
