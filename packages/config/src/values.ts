import { ConfigError } from './config-error.ts';
import type { Setting } from './definition.ts';

/** Validates one value and converts it to its setting's type. Text is trimmed, as Kafka does for every type. */
export function parseSetting(key: string, setting: Setting, value: unknown): unknown {
  const parsed = convert(key, setting, value);
  const reason = setting.refuse?.(parsed as never);
  if (reason !== undefined) throw cannotBeUsed(key, reason);
  return parsed;
}

/** Creates the error for a setting or value that Kafka supports and Naru does not. */
export function cannotBeUsed(key: string, reason: string): ConfigError {
  return new ConfigError(key, `configuration '${key}' cannot be used: ${reason}`);
}

function convert(key: string, setting: Setting, value: unknown): unknown {
  switch (setting.type) {
    case 'string':
      return parseString(key, setting, value);
    case 'boolean':
      return parseBoolean(key, value);
    case 'list':
      return parseList(key, setting, value);
    case 'int':
    case 'long':
    case 'double':
      return parseNumber(key, setting, value);
  }
}

function parseString(key: string, setting: Extract<Setting, { type: 'string' }>, value: unknown): string {
  const text = typeof value === 'number' || typeof value === 'boolean' ? String(value) : value;
  if (typeof text !== 'string') throw invalid(key, setting.isSecret ? '[hidden]' : value, 'text');
  const trimmed = text.trim();
  const { oneOf, anyCase = false, lengthMax = Number.POSITIVE_INFINITY } = setting;
  if (trimmed.length > lengthMax) throw invalid(key, value, `text of at most ${lengthMax} characters`);
  if (oneOf === undefined) return trimmed;
  const same = (one: string): boolean => one === trimmed || (anyCase && one.toLowerCase() === trimmed.toLowerCase());
  const choice = oneOf.find(same);
  if (choice === undefined) throw invalid(key, value, `one of ${oneOf.join(', ')}`);
  return choice;
}

function parseBoolean(key: string, value: unknown): boolean {
  if (typeof value === 'boolean') return value;
  if (typeof value === 'string') {
    const text = value.trim().toLowerCase();
    if (text === 'true') return true;
    if (text === 'false') return false;
  }
  throw invalid(key, value, 'true or false');
}

/** Returns the remark on the items of a valid list that `parseSetting` leaves out, if there are any. */
export function remarkOnItems(key: string, setting: Setting, value: unknown): string | undefined {
  if (setting.type !== 'list' || setting.isUnsupported === undefined) return undefined;
  const unsupported = itemsOf(key, value).filter(setting.isUnsupported);
  if (unsupported.length === 0) return undefined;
  return `without effect: ${unsupported.join(', ')} in '${key}' (not supported; the other entries are used)`;
}

function parseList(key: string, setting: Extract<Setting, { type: 'list' }>, value: unknown): readonly string[] {
  const { oneOf, isUnsupported } = setting;
  const given = itemsOf(key, value);
  if (given.length === 0 && setting.allowsEmpty) return given;
  const items = isUnsupported === undefined ? given : given.filter((item) => !isUnsupported(item));
  // An empty list often selects the default, which may allow what the operator meant to exclude.
  if (oneOf === undefined && items.length === 0 && given.length > 0) {
    throw invalid(key, value, 'a list with at least one supported entry');
  }
  if (oneOf !== undefined && (items.length === 0 || !items.every((item) => oneOf.includes(item)))) {
    throw invalid(key, value, `one or more of ${oneOf.join(', ')}`);
  }
  return items;
}

function itemsOf(key: string, value: unknown): readonly string[] {
  if (Array.isArray(value) && value.every((item) => typeof item === 'string')) return value;
  if (typeof value !== 'string') throw invalid(key, value, 'a list separated by commas');
  return value
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '');
}

type NumberSetting = Extract<Setting, { type: 'int' | 'long' | 'double' }>;

/** A bound of a numeric type, both as Kafka prints it and as the JavaScript number that represents it. */
interface Bound {
  readonly text: string;
  readonly value: number;
}

const longMax: Bound = { text: '9223372036854775807', value: Number.MAX_SAFE_INTEGER };
const doubleMax: Bound = { text: '1.7976931348623157E308', value: Number.MAX_VALUE };
const highest: { readonly [Type in NumberSetting['type']]: Bound } = {
  int: { text: '2147483647', value: 2_147_483_647 },
  long: longMax,
  double: doubleMax,
};
const lowest: { readonly [Type in NumberSetting['type']]: Bound } = {
  int: { text: '-2147483648', value: -2_147_483_648 },
  long: { text: '-9223372036854775808', value: Number.MIN_SAFE_INTEGER },
  double: { text: '-1.7976931348623157E308', value: -Number.MAX_VALUE },
};

function parseNumber(key: string, setting: NumberSetting, value: unknown): number {
  const number = setting.type === 'long' ? longOf(value) : numberOf(value);
  const isWhole = setting.type === 'double' || Number.isInteger(number);
  const min = Math.max(setting.min ?? lowest[setting.type].value, lowest[setting.type].value);
  const max = Math.min(setting.max ?? highest[setting.type].value, highest[setting.type].value);
  if (number !== undefined && isWhole && number >= min && number <= max) return number;
  const kind = setting.type === 'double' ? 'a number' : 'a whole number';
  const from = setting.min === undefined ? lowest[setting.type].text : String(setting.min);
  const to = setting.max === undefined ? highest[setting.type].text : String(setting.max);
  const isTooLarge = number !== undefined && number > max;
  const range = setting.max === undefined && !isTooLarge ? `of at least ${from}` : `from ${from} to ${to}`;
  throw invalid(key, value, `${kind} ${range}`);
}

/** Returns undefined if the value is not a number. */
function numberOf(value: unknown): number | undefined {
  const number = typeof value === 'string' && value.trim() !== '' ? Number(value.trim()) : value;
  if (typeof number === 'bigint') return Number(number);
  return typeof number === 'number' && !Number.isNaN(number) ? number : undefined;
}

/** Converts a 64-bit integer to the nearest safe integer. Integers of more than 64 bits become infinite. */
function longOf(value: unknown): number | undefined {
  const number = numberOf(value);
  if (number === undefined || Number.isSafeInteger(number) || !Number.isInteger(number)) return number;
  const exact = exactOf(value, number);
  if (exact > BigInt(longMax.text)) return Number.POSITIVE_INFINITY;
  if (exact < BigInt(lowest.long.text)) return Number.NEGATIVE_INFINITY;
  return exact > 0n ? Number.MAX_SAFE_INTEGER : Number.MIN_SAFE_INTEGER;
}

function exactOf(value: unknown, number: number): bigint {
  if (typeof value === 'bigint') return value;
  if (typeof value === 'string' && /^[+-]?\d+$/.test(value.trim())) return BigInt(value.trim().replace('+', ''));
  // Long.MAX_VALUE written as a JavaScript number is rounded up to 2^63.
  return number === 2 ** 63 ? BigInt(longMax.text) : BigInt(number);
}

/**
 * Spells a number such as `6.048e+08` or `1.0` so that Kafka's tools can parse it as `type`. A long keeps its digits.
 * Any text that is not a number of this type is returned unchanged.
 */
export function canonicalNumber(type: string | undefined, text: string): string {
  if (type === 'double') {
    const number = /^-?\d+(\.\d+)?(E-?\d+)?$/.test(text) ? undefined : numberOf(text);
    return Number.isFinite(number) ? formatValue({ type, doc: '' }, number) : text;
  }
  if ((type !== 'int' && type !== 'long') || !Number.isInteger(longOf(text))) return text;
  if (Number.isSafeInteger(Number(text))) return String(Number(text));
  const exact = wholePartOf(text.trim());
  // A double rounds both bounds of a long outwards.
  if (exact > BigInt(longMax.text)) return longMax.text;
  return exact < BigInt(lowest.long.text) ? lowest.long.text : String(exact);
}

function wholePartOf(text: string): bigint {
  const [, whole, fraction = '', exponent = '0'] = /^([+-]?\d*)(?:\.(\d*))?(?:e(.+))?$/i.exec(text) ?? [];
  if (whole === undefined) return BigInt(text);
  const length = whole.length + Number(exponent);
  return BigInt((whole + fraction).padEnd(length, '0').slice(0, length));
}

/** Formats a value as Kafka does. `parseSetting` can read the result. */
export function formatValue(setting: Setting | undefined, value: unknown): string {
  if (value === undefined || value === null) return '';
  if (Array.isArray(value)) return value.join(',');
  if (setting?.type === 'long' && value === longMax.value) return longMax.text;
  if (setting?.type === 'long' && value === lowest.long.value) return lowest.long.text;
  if (setting?.type === 'double') return String(value).replace(/e\+?/, 'E');
  return String(value);
}

function invalid(key: string, value: unknown, wanted: string): ConfigError {
  const hint = typeof value === 'string' && /^(["']).*\1$/s.test(value.trim()) ? ', without quotes' : '';
  return new ConfigError(key, `invalid value ${shown(value)} for configuration '${key}': it must be ${wanted}${hint}`);
}

function shown(value: unknown): string {
  if (typeof value === 'bigint') return String(value);
  return JSON.stringify(value) ?? String(value);
}
