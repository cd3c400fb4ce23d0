import protobuf from 'protobufjs';
import { withoutComments } from '../formats/json-text.ts';
import { connectMeasure, differ, type Measure } from '../formats/measure.ts';
import { identityOf, serialize } from '../formats/protobuf-descriptor.ts';
import { allMessages, isMapEntry, type ProtobufFile, parseProtobuf } from '../formats/protobuf-file.ts';
import { printDescriptor } from '../formats/protobuf-printer.ts';
import { changedMeaning, type Names, type Rules } from './rules.ts';

/** Compatibility follows "Updating A Message Type" in Protobuf's language guide. Fields are matched by number. */
export const protobufRules: Rules<ProtobufFile> = {
  parse(text, dependencies) {
    // Confluent's clients for other languages than Java send a descriptor in base64.
    const isDescriptor = /^[A-Za-z0-9+/]+=*$/.test(text);
    return parseProtobuf(isDescriptor ? printDescriptor(text, dependencies) : text, dependencies);
  },
  check(file) {
    for (const { id, fullName } of allMessages(file.declared).flatMap((message) => message.fieldsArray)) {
      if (id < 1 || id >= 2 ** 29 || (id >= 19_000 && id < 20_000)) {
        throw new Error(`Protobuf does not permit the number ${id} of the field ${fullName.slice(1)}`);
      }
    }
  },
  text: (file) => file.text,
  spelling: (file, normalize) => identityOf(file, { normalize, regroup: false }),
  identity: (file, normalize) => identityOf(file, { normalize, regroup: true }),
  // These are the names of the fields. Spelling out the entry of a map can change the indexes of messages.
  outline: (text) =>
    String(
      withoutComments(text)
        .match(/(?<=[\s>{;])\w+(?=\s*=\s*\d\w*\s*[;[])/g)
        ?.sort(),
    ),
  formats: { serialized: serialize },
  compare,
};

function compare(reader: ProtobufFile, writer: ProtobufFile, names: Names): string[] {
  if (reader.package !== writer.package) {
    return [
      `the package is '${writer.package ?? ''}' in ${names.writer} and '${reader.package ?? ''}' in ${names.reader}`,
    ];
  }
  const problems: string[] = [];
  const declared = new Map(allMessages(reader.declared).map((message) => [message.fullName, message]));
  const pairs = new Map<string, [protobuf.Type, protobuf.Type]>();
  const addPair = (...pair: [protobuf.Type, protobuf.Type]): void => void pairs.set(pair.join(), pair);
  for (const written of allMessages(writer.declared).filter((message) => !isMapEntry(message))) {
    const read = declared.get(written.fullName);
    if (read !== undefined) addPair(written, read);
    else problems.push(`${written.fullName.slice(1)}: the message is missing in ${names.reader}`);
  }
  // The iteration also reaches the imported messages that it adds.
  for (const [written, read] of pairs.values()) {
    for (const id of new Set([...written.fieldsArray, ...read.fieldsArray].map((field) => field.id))) {
      const [source, target] = [written.fieldsById[id], read.fieldsById[id]];
      const problem = fieldProblem(target, source, names);
      if (problem !== undefined) problems.push(`${(target ?? source)!.fullName.slice(1)} = ${id}: ${problem}`);
      else if (source?.resolvedType instanceof protobuf.Type && target?.resolvedType instanceof protobuf.Type) {
        addPair(source.resolvedType, target.resolvedType);
      }
    }
    problems.push(...read.oneofsArray.flatMap((oneof) => oneofProblems(oneof, read, written, names)));
  }
  return problems;
}

type Field = protobuf.Field;

function fieldProblem(reader: Field | undefined, writer: Field | undefined, names: Names): string | undefined {
  if (reader?.required && !writer?.required)
    return `the field is required in ${names.reader}, but not in ${names.writer}`;
  if (writer?.required && !reader) return `the required field is missing in ${names.reader}`;
  if (reader === undefined || writer === undefined) return undefined;
  const [to, from] = [measureOf(reader), measureOf(writer)];
  if (differ(to, from)) return changedMeaning(to!.label, from!.label, names);
  if (encodingOf(reader) === encodingOf(writer)) return undefined;
  const types = `${spelling(writer)} in ${names.writer} and ${spelling(reader)} in ${names.reader}`;
  return `the type is ${types}; use a new field number`;
}

function measureOf({ parsedOptions }: Field): Measure | undefined {
  const parameters = (parsedOptions ?? []).flatMap((option) => option['(confluent.field_meta)']?.params ?? []);
  return connectMeasure(parameters.find((one) => one?.key === 'connect.name')?.value);
}

/** Fields with the same result can read each other's values. A message may move to another package. */
function encodingOf(field: Field): string {
  const { resolvedType, type, repeated, delimited } = field;
  const key = field instanceof protobuf.MapField ? `map ${scalarEncoding(field.keyType)} ` : '';
  if (resolvedType instanceof protobuf.Type) return `${key}${resolvedType.name} ${delimited}`;
  const scalar = resolvedType ? 'varint' : scalarEncoding(type);
  // Repeated numbers may be packed, which a singular field cannot read.
  return repeated && scalar !== 'bytes' ? `repeated ${scalar}` : key + scalar;
}

function scalarEncoding(type: string): string {
  if (/^(u?int|bool)/.test(type)) return 'varint';
  if (type.startsWith('sint')) return 'zigzag';
  return type === 'string' ? 'bytes' : type.replace('sfixed', 'fixed');
}

function spelling(field: Field): string {
  const type = field.resolvedType?.fullName.slice(1) ?? field.type;
  if (field instanceof protobuf.MapField) return `map<${field.keyType}, ${type}>`;
  return field.repeated ? `repeated ${type}` : type;
}

function oneofProblems(oneof: protobuf.OneOf, reader: protobuf.Type, writer: protobuf.Type, names: Names): string[] {
  if (oneof.isProto3Optional) return [];
  const place = oneof.fullName.slice(1);
  const sources = oneof.fieldsArray.flatMap(({ id }) => writer.fieldsById[id] ?? []);
  if (new Set(sources.map((field) => field.partOf ?? field)).size > 1) {
    const fields = sources.map(({ name }) => name).join(', ');
    return [`${place}: ${names.writer} can set several of ${fields}, but the oneof in ${names.reader} keeps only one`];
  }
  const former = writer.oneofsArray.find(({ name }) => name === oneof.name) ?? sources[0]?.partOf;
  return (former?.fieldsArray ?? [])
    .filter(({ id }) => reader.fieldsById[id] === undefined)
    .map(
      ({ name }) => `${place}: the field ${name} is missing in ${names.reader}, so the oneof would appear to be unset`,
    );
}
