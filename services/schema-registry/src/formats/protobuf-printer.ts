import { isUtf8 } from 'node:buffer';
import protobuf from 'protobufjs';
import { asSchemaError } from '../errors.ts';
import type { Dependencies } from '../schema.ts';
import { schemaText } from './json-text.ts';
import { descriptorType } from './protobuf-descriptor.ts';
import { parseProtobuf } from './protobuf-file.ts';

/** A decoded message of descriptor.proto. The fields that are not set have their defaults in its prototype. */
type Descriptor = protobuf.ReflectedMessage;

const fieldTypes = descriptorType.lookupEnum('FieldDescriptorProto.Type').valuesById;
const editions = descriptorType.lookupEnum('Edition').valuesById;
const labels = ['', 'optional ', 'required ', 'repeated '];

/** Returns the text of the .proto file that a `FileDescriptorProto` in base64 describes. */
export function printDescriptor(base64: string, dependencies: Dependencies): string {
  const bytes = Buffer.from(schemaText(base64), 'base64');
  const file = asSchemaError('it is neither a .proto file nor a descriptor', () => descriptorType.decode(bytes));
  const text = printFile(file);
  if (file.dependency.length === 0) return text;
  // Custom options are extensions of descriptor.proto, so they are known only when the file and its imports are parsed.
  const extended = parseProtobuf(text, dependencies).root.lookup(descriptorType.fullName);
  return extended instanceof protobuf.Type ? printFile(extended.decode(bytes)) : text;
}

function printFile(file: Descriptor): string {
  const syntax: string = file.syntax || 'proto2';
  const imports = (file.dependency as string[]).map(
    (name, index) => `import ${file.publicDependency.includes(index) ? 'public ' : ''}${JSON.stringify(name)};`,
  );
  const lines = [
    syntax === 'editions' ? `edition = "${editions[file.edition]?.slice(-4)}";` : `syntax = "${syntax}";`,
    ...(file.package ? [`package ${file.package};`] : []),
    ...imports,
    ...optionLines(file),
    ...each(file.messageType, (message) => ['', ...printMessage(message, syntax)]),
    ...printScope(file, syntax),
    ...each(file.service, (service) => block('service', service, each(service.method, printMethod))),
  ];
  return `${lines.join('\n')}\n`;
}

function each(descriptors: readonly Descriptor[], print: (descriptor: Descriptor) => string | string[]): string[] {
  return descriptors.flatMap(print);
}

function block(keyword: string, descriptor: Descriptor, lines: readonly string[]): string[] {
  return [`${keyword} ${descriptor.name} {`, ...[...optionLines(descriptor), ...lines].map((line) => `  ${line}`), '}'];
}

function printScope({ enumType, extension }: Descriptor, syntax: string): string[] {
  const printValue = (value: Descriptor): string => `${value.name} = ${value.number}${bracketed(optionsOf(value))};`;
  return [
    ...each(enumType, (type) =>
      block('enum', type, [...each(type.value, printValue), ...printReserved(type, 0, syntax)]),
    ),
    ...each(
      extension,
      (field) => `extend ${field.extendee} { ${printField(field, labelOf(field, syntax) + typeOf(field))} }`,
    ),
  ];
}

function printMessage(message: Descriptor, syntax: string): string[] {
  const fields: Descriptor[] = message.field;
  const nested: Descriptor[] = [...message.nestedType];
  // The entry of a map remains a message if another message follows it, because records refer to messages by index.
  const entries = nested.splice(nested.findLastIndex(({ options }) => !options?.mapEntry) + 1);
  const oneofOf = (field: Descriptor): Descriptor | undefined =>
    Object.hasOwn(field, 'oneofIndex') && !field.proto3Optional ? message.oneofDecl[field.oneofIndex] : undefined;
  const printMember = (field: Descriptor): string | string[] => {
    const entry = entries.find(
      ({ name }) => field.typeName === name || field.typeName.endsWith(`${message.name}.${name}`),
    );
    if (entry !== undefined) return printField(field, `map<${each(entry.field, typeOf).join(', ')}>`);
    const oneof = oneofOf(field);
    if (oneof === undefined) return printField(field, labelOf(field, syntax) + typeOf(field));
    const members = fields.filter((other) => oneofOf(other) === oneof);
    if (field !== members[0]) return [];
    const lines = each(members, (member) => printField(member, typeOf(member)));
    return block('oneof', oneof, lines);
  };
  return block('message', message, [
    ...each(fields, printMember),
    ...printReserved(message, 1, syntax),
    ...each(message.extensionRange, ({ start, end }) => `extensions ${start} to ${end - 1};`),
    ...each(nested, (type) => printMessage(type, syntax)),
    ...printScope(message, syntax),
  ]);
}

function printReserved({ reservedRange, reservedName }: Descriptor, beyond: 0 | 1, syntax: string): string[] {
  return [
    ...each(reservedRange, ({ start, end }) => `reserved ${start} to ${end - beyond};`),
    ...reservedName.map((name: string) => `reserved ${syntax === 'editions' ? name : JSON.stringify(name)};`),
  ];
}

function printField(field: Descriptor, type: string): string {
  const { name, number, jsonName, defaultValue } = field;
  const options = optionsOf(field);
  if (jsonName && jsonName !== protobuf.util.jsonName(name)) options.push(`json_name = ${quoted(jsonName)}`);
  if (Object.hasOwn(field, 'defaultValue')) {
    // The default of bytes is escaped already.
    const literal = typeOf(field) === 'bytes' ? `"${defaultValue}"` : defaultValue;
    options.push(`default = ${typeOf(field) === 'string' ? quoted(defaultValue) : literal}`);
  }
  return `${type} ${name} = ${number}${bracketed(options)};`;
}

function labelOf({ label, proto3Optional }: Descriptor, syntax: string): string {
  return syntax === 'proto2' || proto3Optional || labels[label] === 'repeated ' ? (labels[label] ?? '') : '';
}

function typeOf({ name, type, typeName }: Descriptor): string {
  if (fieldTypes[type] === 'TYPE_GROUP') throw new Error(`the field ${name} is a group: send the schema as text`);
  return typeName || String(fieldTypes[type]).replace('TYPE_', '').toLowerCase();
}

function printMethod(method: Descriptor): string {
  const input = `${method.clientStreaming ? 'stream ' : ''}${method.inputType}`;
  const output = `${method.serverStreaming ? 'stream ' : ''}${method.outputType}`;
  return `rpc ${method.name}(${input}) returns (${output}) {${optionLines(method).join(' ')}}`;
}

function optionLines(descriptor: Descriptor): string[] {
  return optionsOf(descriptor).map((option) => `option ${option};`);
}

function bracketed(options: readonly string[]): string {
  return options.length === 0 ? '' : ` [${options.join(', ')}]`;
}

function optionsOf({ options }: Descriptor): string[] {
  return options ? assignments(options, ' = ') : [];
}

/** Prints the fields that are set in a message, with values in Protobuf's text format. */
function assignments(message: Descriptor, operator: string): string[] {
  const fields = message.$type.fieldsArray.filter(({ name }) => Object.hasOwn(message, name));
  return fields.flatMap((field) => {
    const { name, protoName = name, resolvedType, declaringField } = field;
    const literal = (value: unknown): string => {
      if (resolvedType instanceof protobuf.Type) return `{ ${assignments(value as Descriptor, ': ').join(', ')} }`;
      if (resolvedType) return resolvedType.valuesById[value as number] ?? String(value);
      return /string|bytes/.test(field.type)
        ? quoted(value as string)
        : String(value).replace('Infinity', 'inf').toLowerCase();
    };
    const value = message[name];
    if (name === 'features' && operator === ' = ') return assignments(value, operator).map((one) => `features.${one}`);
    const literals = field.map
      ? Object.entries(value).map(([key, part]) => `{ key: ${quoted(key)}, value: ${literal(part)} }`)
      : [value].flat().map(literal);
    const extension = operator === ' = ' ? `(${name.slice(1)})` : `[${name.slice(1)}]`;
    return literals.map((text) => `${declaringField ? extension : protoName}${operator}${text}`);
  });
}

/** Returns a string literal. Control characters, and bytes that are not UTF-8, have octal escapes. */
function quoted(value: string | Uint8Array): string {
  const bytes = Buffer.from(value);
  const octal = (character: string): string => `\\${character.charCodeAt(0).toString(8).padStart(3, '0')}`;
  const text = bytes
    .toString(isUtf8(bytes) ? 'utf8' : 'latin1')
    .replace(/["\\\n\r\t]/g, (one) => JSON.stringify(one).slice(1, -1));
  return `"${text.replace(isUtf8(bytes) ? /[^ -\uffff]/g : /[^ -~]/g, octal)}"`;
}
