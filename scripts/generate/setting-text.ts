import { formatValue, type Setting } from '@naru/config';

/** Formats the default as Kafka does, and adds a larger unit if one fits: `604800000` (7 days). */
export function defaultOf(name: string, setting: Setting): string {
  if (setting.default === undefined) return '';
  const text = formatValue(setting, setting.default);
  if (text === '') return 'empty';
  const size = typeof setting.default === 'number' ? readable(name, setting.default) : undefined;
  return size === undefined ? `\`${text}\`` : `\`${text}\` (${size})`;
}

type Unit = readonly [size: number, name: string, plural: string];

const bytes: readonly Unit[] = [
  [1024 ** 3, 'GiB', 'GiB'],
  [1024 ** 2, 'MiB', 'MiB'],
  [1024, 'KiB', 'KiB'],
];
const milliseconds: readonly Unit[] = [
  [24 * 60 * 60 * 1000, 'day', 'days'],
  [60 * 60 * 1000, 'hour', 'hours'],
  [60 * 1000, 'minute', 'minutes'],
  [1000, 'second', 'seconds'],
];

function readable(name: string, value: number): string | undefined {
  if (value >= Number.MAX_SAFE_INTEGER) return 'no limit';
  const units = name.endsWith('.ms') ? milliseconds : /bytes|size|memory/.test(name) ? bytes : [];
  const unit = units.find(([size]) => value >= size && value % size === 0);
  if (unit === undefined) return undefined;
  const count = value / unit[0];
  return `${count} ${count === 1 ? unit[1] : unit[2]}`;
}

/** The values that a setting accepts. */
export function valuesOf(setting: Setting): string {
  switch (setting.type) {
    case 'boolean':
      return '`true`, `false`';
    case 'string':
      return setting.oneOf?.map((value) => `\`${value}\``).join(', ') ?? 'text';
    case 'list':
      return setting.oneOf === undefined
        ? 'list'
        : `list of ${setting.oneOf.map((value) => `\`${value}\``).join(', ')}`;
    default:
      return rangeOf(setting);
  }
}

function rangeOf({ type, min, max }: Extract<Setting, { type: 'int' | 'long' | 'double' }>): string {
  const from = min === undefined ? '' : ` from ${min}`;
  return `${type}${from}${max === undefined ? '' : ` to ${max}`}`;
}

/** Marks settings, files, addresses and quoted values as code. */
export function withCode(text: string): string {
  return text.replace(
    /`[^`]*`|(?<![\w/])(?:__\w+|[a-z\d]+(?:\.[a-z\d]+)+(?:=\w+)?|\w+=\w+|[\w@:]+:\/\/[\w:]+|'[^' ]+')(?![\w/])/g,
    (name) => (name.startsWith('`') ? name : `\`${name.replaceAll("'", '')}\``),
  );
}
