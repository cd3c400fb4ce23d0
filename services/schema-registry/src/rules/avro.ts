import avsc from 'avsc';
import { branchesOf, compile } from '../codecs/avro.ts';
import { isObject, type JsonObject, rewriteJson, sortedKeys } from '../formats/json-text.ts';
import type { Names, Rules } from './rules.ts';

const { ArrayType, EnumType, FixedType, MapType, RecordType } = avsc.types;

/** Compatibility follows "Schema Resolution" in Avro's specification. */
export const avroRules: Rules<{ readonly text: string; readonly type: avsc.Type }> = {
  parse: (text, dependencies) => ({ text, type: compile({ text, dependencies }, { wrapUnions: true }).type }),
  text: ({ text }, normalize) => rewriteJson(text, (json) => canonical(normalize ? sortedKeys(json) : json, '')),
  compare: (reader, writer, names) => compare(reader.type, writer.type, names),
};

/** Spells a schema as Java's library prints it, because Java's clients send that spelling of the user's file. */
function canonical(schema: unknown, enclosing: string): unknown {
  if (Array.isArray(schema)) return schema.map((branch) => canonical(branch, enclosing));
  if (!isObject(schema)) {
    const [namespace, name] = splitName(String(schema));
    return namespace === enclosing ? name : schema;
  }
  const { type, ...rest } = schema;
  if (type === 'array' || type === 'map') {
    const key = type === 'array' ? 'items' : 'values';
    const { [key]: element, ...properties } = rest;
    return { type, [key]: canonical(element, enclosing), ...properties };
  }
  if (!/^(record|error|enum|fixed)$/.test(String(type))) {
    return Object.keys(rest).length === 0 ? canonical(type, enclosing) : { type, ...rest };
  }
  const { name: written, namespace: declared, doc, fields, symbols, size, aliases, ...properties } = rest;
  const [own = String(declared ?? enclosing), name] = splitName(String(written));
  const namespace = own === enclosing ? undefined : own;
  const members = Array.isArray(fields) ? fields.map((field) => canonicalField(field, own)) : fields;
  return { type, name, namespace, doc, fields: members, symbols, size, ...properties, aliases };
}

function canonicalField(field: JsonObject, namespace: string): JsonObject {
  const { name, type, doc, default: value, order, aliases, ...properties } = field;
  const standard = { name, type: canonical(type, namespace), doc, default: value };
  return { ...standard, order: order === 'ascending' ? undefined : order, aliases, ...properties };
}

function splitName(name: string): [namespace: string | undefined, name: string] {
  const dot = name.lastIndexOf('.');
  return [dot < 0 ? undefined : name.slice(0, dot), name.slice(dot + 1)];
}

/** The other types that each type can read. */
const promotions: Readonly<Record<string, readonly string[]>> = {
  long: ['int'],
  float: ['int', 'long'],
  double: ['int', 'long', 'float'],
  string: ['bytes'],
  bytes: ['string'],
};

function compare(readerRoot: avsc.Type, writerRoot: avsc.Type, names: Names): string[] {
  const problems: string[] = [];
  const comparedRecords = new Set<string>();
  const visit = (expected: avsc.Type, writer: avsc.Type, path: string): void => {
    const report = (problem: string): void => void problems.push(`${path}: ${problem}`);
    const branches = branchesOf(writer);
    if (branches !== undefined) {
      for (const branch of branches) visit(expected, branch, path);
      return;
    }
    const choices = branchesOf(expected) ?? [expected];
    const matching = choices.filter((choice) => matches(choice, writer));
    const reader = matching.find(({ name }) => name === writer.name) ?? matching[0];
    if (reader === undefined) {
      const fix = writer.name && choices.some(({ name }) => name) ? '; a renamed type needs an alias' : '';
      report(
        `${names.writer} writes ${label(writer)}, but ${names.reader} reads ${choices.map(label).join(' or ')}${fix}`,
      );
    } else if (reader instanceof ArrayType && writer instanceof ArrayType) {
      visit(reader.itemsType, writer.itemsType, `${path}[]`);
    } else if (reader instanceof MapType && writer instanceof MapType) {
      visit(reader.valuesType as avsc.Type, writer.valuesType as avsc.Type, `${path}[]`);
    } else if (reader instanceof FixedType && writer instanceof FixedType && reader.size !== writer.size) {
      report(`the size is ${writer.size} in ${names.writer} and ${reader.size} in ${names.reader}`);
    } else if (reader instanceof EnumType && writer instanceof EnumType) {
      const missing = writer.symbols.filter((symbol) => !reader.isValid(symbol));
      if (missing.length === 0 || (reader as { default?: string }).default !== undefined) return;
      report(`the enum in ${names.reader} has neither a default nor the symbols ${missing.join(', ')}`);
    } else if (reader instanceof RecordType && writer instanceof RecordType) {
      visitFields(reader, writer, path);
    }
  };
  const visitFields = (reader: avsc.types.RecordType, writer: avsc.types.RecordType, path: string): void => {
    const pair = `${reader.name} ${writer.name}`;
    if (comparedRecords.has(pair)) return;
    comparedRecords.add(pair);
    const written = new Map(writer.fields.map(({ name, type }) => [name, type]));
    for (const field of reader.fields) {
      const place = `${path}.${field.name}`;
      const source = [field.name, ...field.aliases].map((name) => written.get(name)).find(Boolean);
      if (source !== undefined) visit(field.type, source, place);
      else if (field.defaultValue() === undefined) {
        problems.push(`${place}: the field is missing in ${names.writer}, so it needs a default in ${names.reader}`);
      }
    }
  };
  visit(readerRoot, writerRoot, readerRoot.name ?? 'value');
  return problems;
}

function matches(reader: avsc.Type, writer: avsc.Type): boolean {
  if (kindOf(reader) !== kindOf(writer)) return promotions[kindOf(reader)]?.includes(kindOf(writer)) ?? false;
  if (reader.name === undefined || writer.name === undefined) return true;
  return splitName(reader.name)[1] === splitName(writer.name)[1] || Boolean(reader.aliases?.includes(writer.name));
}

function kindOf({ typeName }: avsc.Type): string {
  return typeName === 'error' ? 'record' : typeName.replace('abstract:', '');
}

function label(type: avsc.Type): string {
  return type.name === undefined ? kindOf(type) : `${kindOf(type)} ${type.name}`;
}
