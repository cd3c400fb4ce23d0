import { ConfigError, joinProblems, ProblemCollector } from './config-error.ts';
import { decodeJavaFile } from './java-text.ts';

/** Limits the length of the error for a file of another kind. */
const invalidLinesMax = 100;

/** The contents of a properties file. */
export interface Properties {
  readonly values: Readonly<Record<string, string>>;
  /** For each key, the line (from 1) of the entry that is used. */
  readonly lines: ReadonlyMap<string, number>;
  /** Warnings for the author of the file, one line each. */
  readonly remarks: readonly string[];
}

/** What a strict reading must know about the settings. */
export interface StrictReading {
  /** In a list, every `#` that begins a word is a comment. In free text, such as a password or a query, none is. */
  kindOf(key: string): 'list' | 'free text' | 'other';
}

/**
 * Reads a `.properties` file as `java.util.Properties` does: `key=value`, `key: value` or `key value`, `#` and `!`
 * comments, a backslash at the end of a line joins it with the next, `\\`, `\n`, `\t`, `\:`, `\=`, `\uXXXX`. Trailing
 * blanks belong to the value. If a key occurs twice, the last entry is used.
 * Throws one `ConfigError` for the lines that cannot be read.
 * With `strict`, so are those that Java reads differently from what their author probably meant.
 */
export function readProperties(source: string | Uint8Array, strict?: StrictReading): Properties {
  const { text, isLatin1 } = decodeJavaFile(typeof source === 'string' ? Buffer.from(source) : source);
  const values: Record<string, string> = Object.create(null);
  const lines = new Map<string, number>();
  const remarks: string[] = [];
  const problems = new ProblemCollector();
  for (const { line, content } of logicalLines(text)) {
    if (problems.problems.length === invalidLinesMax) {
      problems.add([new ConfigError('', `line ${line} and later lines were not read: correct the lines above first`)]);
      break;
    }
    const entry = problems.attempt(() => entryOf(content, line));
    if (entry === undefined) continue;
    const { key, value } = entry;
    const refuse = (message: string): void => problems.add([new ConfigError(key, message)]);
    if (key in values && values[key] !== value) {
      const conflict = `'${key}' has different values on lines ${lines.get(key)} and ${line}`;
      if (strict) refuse(`${conflict}: keep one, or join them`);
      else remarks.push(`${conflict}: the last one is used`);
    }
    const mistake = strict && mistakeIn({ line, content }, key, strict, isLatin1);
    if (mistake !== undefined) refuse(mistake);
    if (isLatin1 && /[^\0-\x7f]/.test(key + value)) {
      remarks.push(
        `line ${line} of '${key}' is not in UTF-8 and was read as ISO-8859-1, as Java does: save the file as UTF-8`,
      );
    }
    remarks.push(...remarksOnBackslashes(key, content, line));
    values[key] = value;
    lines.set(key, line);
  }
  problems.throwIfAny();
  return { values: { ...values }, lines, remarks };
}

/** Returns only the values of `readProperties`. */
export function parseProperties(source: string | Uint8Array): Record<string, string> {
  return { ...readProperties(source).values };
}

/** Adds to each problem the line of the file that sets its key. */
export function withLines(error: ConfigError, lines: ReadonlyMap<string, number>): ConfigError {
  return joinProblems(
    error.problems.map((problem) => {
      const line = lines.get(problem.key);
      return line === undefined ? problem : new ConfigError(problem.key, `line ${line}: ${problem.message}`);
    }),
  );
}

/** Java reads these backslashes differently from what the author of the file probably meant. */
function remarksOnBackslashes(key: string, content: string, line: number): readonly string[] {
  if (/^[\w.-]+\.(location|dirs?|file)[ \t]*[=:][ \t]*([A-Za-z]\\?:|\.{1,2}|[\w-]+)\\[^\\ :=]/.test(content)) {
    return [
      `line ${line} of '${key}' has a Windows path whose backslashes are read as escapes, as Java does: write / instead`,
    ];
  }
  if (/^[^=:]+[=:].*[^\\\s][ \t]*\\[ \t]+$/.test(content)) {
    return [`'${key}' on line ${line} is not continued, because blanks follow the backslash: remove them`];
  }
  return [];
}

function mistakeIn(entry: LogicalLine, key: string, strict: StrictReading, isLatin1: boolean): string | undefined {
  const { line, content } = entry;
  const [place, kind] = [`line ${line} of '${key}'`, strict.kindOf(key)];
  const single = content.replaceAll('\\\\', '/');
  // Such a line may be the rest of a password, so it is not quoted.
  if (!/[=:]|\s\S/.test(content)) return `line ${line} has no '=': to continue a line, end it with a backslash`;
  if (isLatin1 && /[\x80-\x9f]|[\xc2-\xf4][\xa0-\xbf]/.test(content))
    return `${place} is in a file that is neither UTF-8 nor ISO-8859-1: save the file as UTF-8`;
  if (/\\[^tnrfu:=#!"' \t]|[=:]\s*([A-Za-z]\\?:|\.{1,2})\\[tnrf]/.test(single))
    return `${place} has a backslash that escapes nothing: write a backslash as '\\\\'`;
  if (kind !== 'free text' && (kind === 'list' ? /[\s,=](#|\/\/\s)/ : /\s#/).test(single))
    return `${place} has a comment, which would be part of the value: move it above the setting, or write '\\#'`;
  return remarksOnBackslashes(key, content, line)[0];
}

interface LogicalLine {
  readonly line: number;
  readonly content: string;
}

/** Yields the entries with joined continuation lines and without indentation; skips comments and empty lines. */
function* logicalLines(text: string): Generator<LogicalLine> {
  const natural = text.split(/\r\n|\n|\r/);
  for (let i = 0; i < natural.length; i++) {
    const line = i + 1;
    let last = withoutIndent(natural[i] as string);
    if (last.startsWith('#') || last.startsWith('!')) continue;
    let content = '';
    while (/(?:^|[^\\])(?:\\\\)*\\$/.test(last)) {
      content += last.slice(0, -1);
      last = withoutIndent(natural[++i] ?? '');
    }
    content += last;
    if (content !== '') yield { line, content };
  }
}

/**
 * Removes only what Java treats as white space in these files. Other characters, such as a no-break space, are text.
 */
function withoutIndent(text: string): string {
  return text.replace(/^[ \t\f]+/, '');
}

function entryOf(content: string, line: number): { readonly key: string; readonly value: string } {
  const match = /^((?:\\.|[^\\=: \t\f])*)[ \t\f]*[=:]?[ \t\f]*(.*)$/su.exec(content) as RegExpExecArray;
  return { key: unescapeText(match[1] as string, line), value: unescapeText(match[2] as string, line) };
}

function unescapeText(text: string, line: number): string {
  return text.replace(/\\(u[0-9a-fA-F]{4}|.)/gsu, (_, code: string) => {
    if (code.length === 5) return String.fromCharCode(Number.parseInt(code.slice(1), 16));
    if (code === 'u') {
      throw new ConfigError(
        '',
        `line ${line}: '\\u' must be followed by four hexadecimal digits; write a backslash as '\\\\'`,
      );
    }
    return { n: '\n', t: '\t', r: '\r', f: '\f' }[code] ?? code;
  });
}

/** Formats values so that `parseProperties` reads them back unchanged. */
export function formatProperties(values: Readonly<Record<string, string | number | boolean>>): string {
  return Object.entries(values)
    .map(([key, value]) => `${escapeKey(key)}=${escapeValue(String(value))}\n`)
    .join('');
}

function escapeKey(key: string): string {
  return escapeBeyondAscii(key.replace(/[\\=: #!]/g, '\\$&'));
}

function escapeValue(value: string): string {
  return escapeBeyondAscii(value.replace(/\\/g, '\\\\')).replace(/^ | $/g, unicodeEscape);
}

/** Java's tools read these files as ISO 8859-1, so everything beyond ASCII is escaped. Some readers stop at NUL. */
function escapeBeyondAscii(text: string): string {
  return text
    .replace(/\n/g, '\\n')
    .replace(/\r/g, '\\r')
    .replace(/[^ -~]/g, unicodeEscape);
}

function unicodeEscape(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
