import { DataError } from '../../api/errors.ts';
import type { PluginConfig, PluginSettings } from '../../api/plugin.ts';
import { jsonText, parseJson } from '../../data/json.ts';

/** A setting whose value is a JSON Pointer (RFC 6901). */
export const pointerSetting = {
  type: 'string',
  default: '',
  refuse: (text: string) => (/^(\/|$)/.test(text) ? undefined : 'write a JSON Pointer, such as /data/id'),
} as const;

/** How the sources turn a body into records. */
export const bodySettings = {
  topic: { type: 'string', required: true, doc: 'The topic to write to.' },
  'http.body.format': {
    type: 'string',
    oneOf: ['json', 'lines', 'text'],
    default: 'json',
    doc: 'Whether a body is one JSON value, one JSON value on each line, or text that becomes one record.',
  },
  'http.records.pointer': {
    ...pointerSetting,
    doc: 'The JSON Pointer of the records in a body. An array gives one record for each element.',
  },
  'http.key.pointer': { ...pointerSetting, doc: 'The JSON Pointer of the key in a record. By default, keys are null.' },
} as const satisfies PluginSettings;

export interface BodyRecord {
  readonly key: unknown;
  readonly value: unknown;
}

/** Throws a `DataError` if the body does not have the configured form. */
export function recordsOf(body: string, config: PluginConfig<typeof bodySettings>): BodyRecord[] {
  const { 'http.body.format': format, 'http.records.pointer': pointer, 'http.key.pointer': keyPointer } = config;
  if (format === 'text') return [{ key: null, value: body }];
  return (format === 'lines' ? body.split('\n').filter((line) => line.trim() !== '') : [body])
    .flatMap((json) => valueAt(parseJson(json), pointer) ?? [])
    .map((value) => ({ key: keyPointer === '' ? null : valueAt(value, keyPointer), value }));
}

/** Throws a `DataError` if nothing is at the pointer. */
export function valueAt(root: unknown, pointer: string): unknown {
  let value = root;
  for (const token of pointer.split('/').slice(1)) {
    const name = token.replaceAll('~1', '/').replaceAll('~0', '~');
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, name)) {
      throw new DataError(`the JSON has no value at ${pointer}`);
    }
    value = (value as Record<string, unknown>)[name];
  }
  return value;
}

/** Returns a string unchanged, null as the empty string, and any other value as JSON without enclosing quotes. */
export function plainText(value: unknown): string {
  return typeof value === 'string' ? value : jsonText(value ?? '').replace(/^"|"$/g, '');
}
