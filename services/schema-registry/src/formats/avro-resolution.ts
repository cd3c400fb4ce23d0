// "Schema Resolution" of Avro's specification. The compatibility check and the decoder both take their decisions from
// here, so a change that the registry accepts can be read. Where the specification leaves a choice, it is Java's.
import { defaultOf } from './avro-defaults.ts';
import { type AvroField, type AvroRecord, type AvroType, branchesOf, isNamed, splitName } from './avro-schema.ts';

/** The other types that each type can read. */
const promotions: Readonly<Record<string, readonly string[]>> = {
  long: ['int'],
  float: ['int', 'long'],
  double: ['int', 'long', 'float'],
  string: ['bytes'],
  bytes: ['string'],
};

/** Returns, for each branch of `writer`, the branch of `reader` that receives its values. */
export function matchBranches(reader: AvroType, writer: AvroType): readonly (AvroType | undefined)[] {
  const [choices, written] = [branchesOf(reader), branchesOf(writer)];
  if (reader === writer) return choices;
  return written.map((branch, index) => {
    const ofKind = choices.filter(({ kind }) => kind === branch.kind);
    if (!isNamed(branch)) return ofKind[0] ?? choices.find(({ kind }) => promotions[kind]?.includes(branch.kind));
    const renamed = ofKind.filter(isNamed).findLast(({ aliases }) => aliases.includes(branch.name));
    if (renamed && !written.some(({ name }) => name === renamed.name)) return renamed;
    const same = ofKind.find(({ name }) => name === branch.name) ?? renamed;
    if (same !== undefined) return same;
    const moved = ofKind.filter(({ name }) => splitName(name)[1] === splitName(branch.name)[1]);
    const fitting = moved.filter((choice) => hasAllFields(choice, branch));
    const inPlace = choices.length === written.length ? choices[index] : undefined;
    return fitting.find((choice) => choice === inPlace) ?? fitting.at(-1) ?? moved[0];
  });
}

function hasAllFields(reader: AvroType, writer: AvroType): boolean {
  if (reader.kind !== 'record' || writer.kind !== 'record') return true;
  return matchFields(reader, writer).every((source, index) => source || defaultOf(reader.fields[index]!) !== undefined);
}

/** Returns, for each field of `reader`, the field of `writer` that supplies its value. */
export function matchFields(reader: AvroRecord, writer: AvroRecord): readonly (AvroField | undefined)[] {
  const written = new Map(writer.fields.map((field) => [field.name, field]));
  const newNames = new Map(reader.fields.flatMap(({ name, aliases }) => aliases.map((alias) => [alias, name])));
  const renamed = new Map(writer.fields.map((field) => [newNames.get(field.name) ?? field.name, field]));
  // An alias renames a field of the writer, which frees its name, unless the writer has the new names already.
  const isRenamed = renamed.size === written.size && [...renamed.keys()].some((name) => !written.has(name));
  return reader.fields.map((field) => {
    if (isRenamed && (renamed.has(field.name) || defaultOf(field) !== undefined)) return renamed.get(field.name);
    return [field.name, ...field.aliases].map((name) => written.get(name)).find(Boolean);
  });
}

/** Describes a type in a message. */
export function labelOf(type: AvroType): string {
  return branchesOf(type)
    .map((one) => (isNamed(one) ? `${one.kind} ${one.name}` : one.kind))
    .join(' or ');
}
