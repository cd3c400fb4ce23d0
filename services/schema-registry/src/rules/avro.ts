import { defaultOf } from '../formats/avro-defaults.ts';
import { parseAvro } from '../formats/avro-parser.ts';
import { avroIdentity, printAvro } from '../formats/avro-printer.ts';
import { labelOf, matchBranches, matchFields } from '../formats/avro-resolution.ts';
import {
  type AvroField,
  type AvroRecord,
  type AvroSchema,
  type AvroType,
  branchesOf,
  isNamed,
} from '../formats/avro-schema.ts';
import { avroMeasure, differ } from '../formats/measure.ts';
import { changedMeaning, type Names, type Rules } from './rules.ts';

/** Compatibility follows "Schema Resolution" in Avro's specification. */
export const avroRules: Rules<AvroSchema> = {
  parse: parseAvro,
  check({ declared }, isStrict) {
    for (const type of isStrict ? declared : []) {
      const fields = type.kind === 'record' ? type.fields : [];
      const names = [
        ...type.name.split('.'),
        ...(type.kind === 'enum' ? type.symbols : fields.map(({ name }) => name)),
      ];
      const name = names.find((one) => !/^[A-Za-z_]\w*$/.test(one));
      if (name !== undefined) {
        throw new Error(
          `invalid name '${name}' in ${type.name}: use ASCII letters, digits and '_', and do not begin with a digit`,
        );
      }
      const field = fields.find(hasInvalidDefault);
      if (field) throw new Error(`the default of ${type.name}.${field.name} is not a valid ${labelOf(field.type)}`);
    }
  },
  text: (schema, normalize) => printAvro(schema, { normalize }),
  identity: ({ root }) => avroIdentity(root, 'schema'),
  outline: (text) => String(Array.from(text.matchAll(/"name"\s*:\s*"(?:[^"]*\.)?(\w*)/g), ([, name]) => name).sort()),
  formats: { resolved: (schema) => printAvro(schema, { resolved: true }) },
  compare: (reader, writer, names) => compare(reader.root, writer.root, names),
};

/** Confluent's registry accepts null for any type, and any string for an enum. They count as no default. */
function hasInvalidDefault(field: AvroField): boolean {
  const { default: written } = field.json;
  if (typeof written === 'string' && branchesOf(field.type).some(({ kind }) => kind === 'enum')) return false;
  return written != null && defaultOf(field) === undefined;
}

/** A time may gain or lose its annotation, which leaves its number. The bytes of a decimal are no value without it. */
function changesMeaning(reader: AvroType, writer: AvroType): boolean {
  const [to, from] = [avroMeasure(reader), avroMeasure(writer)];
  const zones = [to, from].map((one) => /^(?:local-)?timestamp/.exec(one?.label ?? '')?.[0]);
  if (zones[0] && zones[1] && zones[0] !== zones[1]) return true;
  return differ(to, from) || (to?.quantity === 'decimal') !== (from?.quantity === 'decimal');
}

function compare(readerRoot: AvroType, writerRoot: AvroType, names: Names): string[] {
  const problems: string[] = [];
  const comparedRecords = new Set<string>();
  const visit = (expected: AvroType, written: AvroType, path: string): void => {
    const report = (problem: string): void => void problems.push(`${path}: ${problem}`);
    for (const [index, reader] of matchBranches(expected, written).entries()) {
      const writer = branchesOf(written)[index]!;
      if (reader === undefined) {
        const fix = isNamed(writer) && branchesOf(expected).some(isNamed) ? '; a renamed type needs an alias' : '';
        report(`${names.writer} writes ${labelOf(writer)}, but ${names.reader} reads ${labelOf(expected)}${fix}`);
      } else if (changesMeaning(reader, writer)) {
        const [read, given] = [reader, writer].map((type) => avroMeasure(type)?.label ?? labelOf(type));
        report(changedMeaning(read!, given!, names));
      } else if ('element' in reader && 'element' in writer) {
        visit(reader.element, writer.element, `${path}[]`);
      } else if (reader.kind === 'fixed' && writer.kind === 'fixed' && reader.size !== writer.size) {
        report(`the size is ${writer.size} in ${names.writer} and ${reader.size} in ${names.reader}`);
      } else if (reader.kind === 'enum' && writer.kind === 'enum' && reader.default === undefined) {
        const known = new Set(reader.symbols);
        const missing = writer.symbols.filter((symbol) => !known.has(symbol));
        if (missing.length > 0)
          report(`the enum in ${names.reader} has neither a default nor the symbols ${missing.join(', ')}`);
      } else if (reader.kind === 'record' && writer.kind === 'record') {
        visitFields(reader, writer, path);
      }
    }
  };
  const visitFields = (reader: AvroRecord, writer: AvroRecord, path: string): void => {
    const pair = `${reader.name} ${writer.name}`;
    if (comparedRecords.has(pair)) return;
    comparedRecords.add(pair);
    const written = new Map(writer.fields.map((field) => [field.name, field]));
    for (const [index, source] of matchFields(reader, writer).entries()) {
      const field = reader.fields[index]!;
      const place = `${path}.${field.name}`;
      // If an alias has taken this name over, the libraries of other languages still read the field by its name.
      const namesake = written.get(field.name);
      if (namesake !== undefined && namesake !== source) visit(field.type, namesake.type, place);
      if (source !== undefined) visit(field.type, source.type, place);
      else if (defaultOf(field) === undefined) {
        problems.push(`${place}: the field is missing in ${names.writer}, so it needs a default in ${names.reader}`);
      }
    }
  };
  visit(readerRoot, writerRoot, isNamed(readerRoot) ? readerRoot.name : 'value');
  return problems;
}
