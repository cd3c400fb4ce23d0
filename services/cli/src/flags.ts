import { closest } from '@naru/config';

/** One flag of a command, in the style of Kafka's tools: long names, `--name value` or `--name=value`. */
export interface Flag {
  /**
   * - `switch`: has no value;
   * - `value`: has one value; if it is repeated, the last value is used;
   * - `optional`: as `value`, but the value may be omitted and is then empty (`--list --state`, `--list --state
   *   Stable`);
   * - `list`: may be repeated;
   * - `words`: takes every word up to the next flag (`--producer-props a=b c=d`).
   */
  readonly kind: 'switch' | 'value' | 'optional' | 'list' | 'words';
  /** The placeholder for the value in the help, which names its meaning or its unit. */
  readonly value?: string;
  readonly doc: string;
  readonly default?: string;
  readonly required?: boolean;
  /**
   * Marks a flag that exists only so that Kafka's command lines can be used. An abbreviation selects such a flag only
   * if it matches no other flag.
   * - `former`: works like any other flag;
   * - `ignored`: has no effect, and `doc` is printed as the reason;
   * - `rejected`: is an error, and `doc` names the replacement.
   */
  readonly compatibility?: 'former' | 'ignored' | 'rejected';
}

export type Flags = Readonly<Record<string, Flag>>;

type FlagValue<F extends Flag> = F['kind'] extends 'switch'
  ? boolean
  : F['kind'] extends 'list' | 'words'
    ? readonly string[]
    : F extends { default: string } | { required: true }
      ? string
      : string | undefined;

export type FlagValues<T extends Flags> = { readonly [Name in keyof T]: FlagValue<T[Name]> };

/** The command line is invalid. The message is one line. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/** The command has no flag with this name or a similar one. */
export class UnknownFlagError extends UsageError {
  readonly flag: string;

  constructor(flag: string, written: string) {
    super(`unknown flag ${written}`);
    this.flag = flag;
  }
}

/** The command line asks for the help or the version, so the command must not run. */
export class InformationRequest extends UsageError {
  readonly subject: 'help' | 'version';

  constructor(subject: 'help' | 'version') {
    super(`--${subject} cannot be combined with other flags`);
    this.subject = subject;
  }
}

export interface ParsedFlags<T extends Flags> {
  readonly values: FlagValues<T>;
  readonly positional: readonly string[];
}

/** Prints a line about an argument that is accepted but probably does not do what the user expects. */
export function remark(line: string): void {
  process.stderr.write(`${line}\n`);
}

/**
 * Parses flags as Kafka's parser (jopt-simple) does: a name follows one or two dashes, and may be abbreviated if that
 * is unambiguous.
 */
export function parseFlags<const T extends Flags>(
  flags: T,
  argv: readonly string[],
  positionalMax = 0,
): ParsedFlags<T> {
  const { uses, positional } = readArguments(flags, argv, positionalMax);
  const values: Record<string, unknown> = {};
  for (const { name, words } of uses) {
    const { kind, compatibility, doc } = flags[name] as Flag;
    const reason = `${doc.charAt(0).toLowerCase()}${doc.slice(1)}`;
    if (compatibility === 'rejected') throw new UsageError(`--${name}: ${reason}`);
    if (compatibility === 'ignored') remark(`--${name} has no effect: ${reason.replace(/^no effect: /, '')}`);
    if (kind === 'switch') values[name] = true;
    else if (kind === 'list' || kind === 'words') values[name] = [...((values[name] as string[]) ?? []), ...words];
    else {
      if ((values[name] ?? words[0]) !== words[0]) remark(`--${name} is repeated; only its last value is used`);
      values[name] = words[0];
    }
  }
  for (const [name, flag] of Object.entries(flags)) {
    if (values[name] !== undefined) continue;
    if (flag.required) throw new UsageError(`missing required flag --${name}`);
    values[name] = flag.kind === 'switch' ? false : flag.kind === 'list' || flag.kind === 'words' ? [] : flag.default;
  }
  return { values: values as FlagValues<T>, positional };
}

/** Refuses the named flags, which must have no default. `where` completes the sentence "--flag does not apply". */
export function rejectFlags<Values>(values: Values, names: readonly (keyof Values & string)[], where: string): void {
  const given = names.find((name) => [values[name] ?? false].flat().some((value) => value !== false));
  if (given !== undefined) throw new UsageError(`--${given} does not apply ${where}`);
}

/** Returns the flags in their order as `--name` or `--name=value`, with their full names. */
export function canonicalArguments(flags: Flags, argv: readonly string[]): string[] {
  return readArguments(flags, argv, 0).uses.flatMap(({ name, words }) =>
    words.length === 0 ? [`--${name}`] : words.map((word) => `--${name}=${word}`),
  );
}

/** One occurrence of a flag on the command line. */
interface FlagUse {
  readonly name: string;
  /** The name as it was typed, without dashes. */
  readonly written: string;
  readonly words: readonly string[];
}

/** Web pages often replace two hyphens with a typographic dash. A dash before a digit starts a negative number. */
const flagWord = /^(--(?=.)|-(?=[a-z])|[–—]-?(?=[a-z]))([^=]*)(?:=(.*))?$/is;

function readArguments(flags: Flags, argv: readonly string[], positionalMax: number) {
  const rest = [...argv];
  const uses: FlagUse[] = [];
  const positional: string[] = [];
  let previous: FlagUse | undefined;
  let areFlagsEnded = false;
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    const [, dashes, written = '', inline] = (areFlagsEnded ? null : flagWord.exec(word)) ?? [];
    if (dashes !== undefined) {
      const name = resolveName(flags, written, `${dashes}${written}`);
      previous = { name, written, words: takeWords(name, flags[name] as Flag, inline, rest) };
      uses.push(previous);
    } else if (word === '--' && !areFlagsEnded) areFlagsEnded = true;
    else if (positional.length < positionalMax) {
      positional.push(word);
      previous = undefined;
    } else {
      const hint = areFlagsEnded ? "remove the space after '--'" : hintAfter(flags, previous, word);
      throw new UsageError(`unexpected argument '${word}'${hint === undefined ? '' : `; ${hint}`}`);
    }
  }
  return { uses, positional };
}

/** Removes the values of a flag from the front of `rest`, and returns them. */
function takeWords(name: string, flag: Flag, inline: string | undefined, rest: string[]): string[] {
  const hasWord = (): boolean => rest[0] !== undefined && rest[0] !== '--' && !flagWord.test(rest[0]);
  if (flag.kind === 'switch') {
    // Kafka ignores a value here, so `false` would enable the switch.
    if ((inline ?? 'true') !== 'true') throw new UsageError(`--${name} takes no value`);
    if (rest[0] === 'true') rest.shift();
    return [];
  }
  if (flag.kind === 'optional') return [inline ?? (hasWord() ? (rest.shift() as string) : '')];
  // A required value may start with one dash, as a name or a password may.
  if (inline === undefined && (rest[0] ?? '--').startsWith('--')) throw new UsageError(`--${name} needs a value`);
  const words = [inline ?? (rest.shift() as string)];
  if (flag.kind === 'words') while (hasWord()) words.push(rest.shift() as string);
  if (!flag.value?.startsWith('host:port')) return words;
  while (hasWord() && /^,?[^\s=]*:\d+(?:[,/]\S*)?$/.test(rest[0] as string)) words.push(rest.shift() as string);
  if (words.length === 1) return words;
  const list = words.join(',').replace(/,+/g, ',');
  remark(`--${name} takes one argument; separate the addresses with commas and without spaces: ${list}`);
  return [list];
}

/** Explains a word that follows the flag `previous` and belongs to no flag. */
function hintAfter(flags: Flags, previous: FlagUse | undefined, word: string): string | undefined {
  if (Object.hasOwn(flags, word)) return `did you mean --${word}?`;
  if (word.trim() === '' || word === '\\') return 'a backslash continues a line only if no space follows it';
  if (word === '^' || word === '`') return 'in this shell, a backslash continues a line';
  if (previous === undefined) return undefined;
  const { name, written, words } = previous;
  const { kind } = flags[name] as Flag;
  if (words[0]?.endsWith(',')) return `remove the space after the comma in the value of --${name}`;
  if (kind === 'list') return `repeat --${name} before each value`;
  if (kind !== 'switch') return `--${name} takes one value`;
  const withValue = Object.keys(flags).filter((other) => flags[other]?.kind !== 'switch');
  const suggestion = written === name ? undefined : closest(written, withValue);
  if (suggestion === undefined) return `--${name} takes no value`;
  return `--${written} is short for --${name}, which takes no value; did you mean --${suggestion}?`;
}

/** Names that other programs use for a flag, and that are too different from it for a spelling suggestion. */
const synonyms: Readonly<Record<string, string>> = {
  'broker-list': 'bootstrap-server',
  brokers: 'bootstrap-server',
  'group-id': 'group',
  'producer.config': 'command-config',
  'consumer.config': 'command-config',
};

function resolveName(flags: Flags, written: string, typed: string): string {
  if (Object.hasOwn(flags, written)) return written;
  if (written === 'h') throw new InformationRequest('help');
  const names = Object.keys(flags);
  const matching = written === '' ? [] : names.filter((name) => name.startsWith(written));
  const current = matching.filter((name) => flags[name]?.compatibility === undefined);
  const candidates = current.length > 0 ? current : matching;
  if (candidates.length === 1) return candidates[0] as string;
  if (candidates.length > 1) {
    throw new UsageError(`${typed} is ambiguous: ${candidates.map((name) => `--${name}`).join(', ')}`);
  }
  const subject = (['help', 'version'] as const).find((name) => written !== '' && name.startsWith(written));
  if (subject !== undefined) throw new InformationRequest(subject);
  const suggestion = names.find((name) => name === synonyms[written]) ?? closest(written, names);
  if (suggestion === undefined) throw new UnknownFlagError(written, typed);
  throw new UsageError(`unknown flag ${typed}; did you mean --${suggestion}?`);
}

/**
 * Parses a whole number. Throws a `UsageError` that names the flag if the text is not a whole number or is out of
 * bounds.
 */
export function wholeNumber(name: string, text: string, min: number, max = Number.MAX_SAFE_INTEGER): number {
  const number = /^-?\d+$/.test(text) ? Number(text) : Number.NaN;
  if (!Number.isSafeInteger(number) || number < min || number > max) {
    const range = max === Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`;
    throw new UsageError(`--${name} must be a whole number ${range}, not '${text}'`);
  }
  return number;
}

/** Parses `key=value` pairs. Throws a `UsageError` that names the flag if a pair is malformed. */
export function keyValues(name: string, pairs: readonly string[]): Record<string, string> {
  const result: Record<string, string> = {};
  for (const pair of pairs) {
    const equals = pair.indexOf('=');
    if (equals <= 0) throw new UsageError(`--${name} must be of the form key=value, not '${pair}'`);
    result[pair.slice(0, equals)] = pair.slice(equals + 1);
  }
  return result;
}

export function formatHelp(usage: string, summary: string, flags: Flags): string {
  const rows = Object.entries(flags).map(([name, flag]) => {
    const placeholder = flag.kind === 'switch' ? '' : ` <${flag.value ?? 'value'}>`;
    const value = flag.kind === 'optional' ? ` [${flag.value ?? 'value'}]` : placeholder;
    const extra = flag.required ? ' (required)' : flag.default !== undefined ? ` (default: ${flag.default})` : '';
    return [
      `  --${name}${value}${flag.kind === 'list' || flag.kind === 'words' ? ' …' : ''}`,
      `${flag.doc}${extra}`,
    ] as const;
  });
  const width = Math.min(44, Math.max(...rows.map(([left]) => left.length), 0) + 2);
  const lines = rows.flatMap(([left, doc]) =>
    left.length < width ? [left.padEnd(width) + doc] : [left, ' '.repeat(width) + doc],
  );
  return `${summary}\n\nUsage: ${usage}\n${lines.length > 0 ? `\n${lines.join('\n')}\n` : ''}`;
}
