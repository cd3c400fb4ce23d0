/**
 * A golden file has a block for each configuration:
 *
 *     CLASS SETTINGS
 *       INPUT => JAVA'S RESULT
 *         REASON => NARU'S RESULT, only where it differs on purpose
 *
 * An input is a name from `data.txt`, or JSON without a schema. A transform receives it as both key and value, and the
 * result lists the parts of the record that have changed. A converter writes the input, or reads the text after `<`.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Decimal, type Schema } from '@naru/connect';

const pathOf = (name: string): string => join(import.meta.dirname, 'golden', `${name}.txt`);
export const dataFile = pathOf('data');
export const goldenFiles = ['transforms', 'converters'].map(pathOf);

export interface GoldenBlock {
  readonly plugin: string;
  readonly settings: Record<string, string>;
  readonly cases: readonly { input: string; java: string; naru: string | undefined }[];
}

export function blocksOf(path: string): GoldenBlock[] {
  return Array.from(
    readFileSync(path, 'utf8').matchAll(/^(\w\S*) (.*)\n((?: .*\n)*)/gm),
    ([, name, settings, body]) => ({
      plugin: `org.apache.kafka.connect.${name}`,
      settings: JSON.parse(settings!),
      cases: body!.split(/\n(?= {2}\S)/).map((lines) => {
        const [input = '', java = 'not recorded', , naru] = lines.slice(2).split(/ => |\n/);
        return { input, java, naru };
      }),
    }),
  );
}

/** Prints a value with its schema, as Oracle.java does. */
export function dataText(schema: Schema | undefined, value: unknown): string {
  return valueText(value) + (schema === undefined ? '' : ` as ${schemaText(schema)}`);
}

function schemaText(schema: Schema): string {
  const { type, fields, items, keys, values, name, version, doc, parameters, optional } = schema;
  const composite =
    (fields && `{${fields.map((field) => `${field.name}:${schemaText(field.schema)}`)}}`) ??
    (items && `[${schemaText(items)}]`) ??
    (keys && `<${schemaText(keys)},${schemaText(values!)}>`);
  const notes = [name, version, doc, parameters]
    .filter((note) => note !== undefined)
    .map((note) => `/${valueText(note).replace(/'|org.apache.kafka.connect.data./g, '')}`);
  const byDefault = schema.default === undefined ? '' : `=${valueText(schema.default)}`;
  return `${composite ?? type}${notes.join('')}${optional ? '?' : ''}${byDefault}`;
}

function valueText(value: unknown): string {
  if (typeof value === 'string') return `'${value}'`;
  if (value instanceof Uint8Array) return `0x${Buffer.from(value).toString('hex')}`;
  if (value instanceof Date) return `@${value.getTime()}`;
  if (value instanceof Decimal) return `${value}m`;
  if (Number.isFinite(value)) return String(Decimal.parse(String(value)));
  if (typeof value !== 'object' || value === null) return String(value);
  if (Array.isArray(value)) return `[${value.map(valueText)}]`;
  const members = value instanceof Map ? [...value] : Object.entries(value);
  return `{${members.map(([key, part]) => `${key}:${valueText(part)}`).sort()}}`;
}
