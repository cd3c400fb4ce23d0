// The flags that the console consumer and the console share consumer have in common.
import type { ConsumerRecord } from '@naru/client';
import { CommandError } from '../command.ts';
import { bootstrapFlags, readClientSettings, readPropertiesFile } from '../connection.ts';
import { type FlagValues, keyValues, UsageError, wholeNumber } from '../flags.ts';
import { formatPropertyNames, formatterNames } from './record-format.ts';
import { type AsyncRecordFormat, loadFormat } from './registry-format.ts';

export const consumerFlags = {
  ...bootstrapFlags,
  topic: { kind: 'value', value: 'name', doc: 'Topic to read' },
  'max-messages': { kind: 'value', value: 'count', doc: 'Exit after this number of records (default: no limit)' },
  'timeout-ms': { kind: 'value', value: 'ms', doc: 'Exit if no record arrives for this time (default: no limit)' },
  property: {
    kind: 'list',
    value: 'key=value',
    doc: `A property of the formatter: ${formatPropertyNames}`,
  },
  formatter: {
    kind: 'value',
    value: 'class',
    doc: `Class that formats the records, in any package: ${formatterNames} (default: DefaultMessageFormatter)`,
  },
  'formatter-config': { kind: 'value', value: 'file', doc: 'Properties file for the formatter' },
  'key-deserializer': {
    kind: 'value',
    value: 'class',
    doc: 'Deserializer of keys: string, integer, long, … or the Java class (default: the bytes unchanged)',
  },
  'value-deserializer': { kind: 'value', value: 'class', doc: 'Deserializer of values, as --key-deserializer' },
  'enable-systest-events': { kind: 'switch', doc: 'Print shutdown_complete on exit' },
  'formatter-property': { kind: 'list', value: 'key=value', doc: 'Same as --property' },
  'consumer-property': { kind: 'list', value: 'key=value', doc: 'A setting of the consumer' },
  'command-property': { kind: 'list', value: 'key=value', doc: 'Same as --consumer-property' },
} as const;

type Values = FlagValues<typeof consumerFlags> & { readonly group: string | undefined };

export function formatOf(values: Values): Promise<AsyncRecordFormat> {
  const { 'key-deserializer': key, 'value-deserializer': value } = values;
  const properties = {
    ...readPropertiesFile(values['formatter-config']),
    ...(key === undefined ? {} : { 'key.deserializer': key }),
    ...(value === undefined ? {} : { 'value.deserializer': value }),
    ...keyValues('property', values.property),
    ...keyValues('formatter-property', values['formatter-property']),
  };
  return loadFormat(properties, values.formatter);
}

export function limitOf(values: Values, flag: 'max-messages' | 'timeout-ms'): number {
  const limit = wholeNumber(flag, values[flag] ?? '-1', -1);
  return limit < 0 ? Number.POSITIVE_INFINITY : limit;
}

/** `file` is the value of the tool's former flag for `--command-config`. */
export function givenSettings(values: Values, file: string | undefined): Record<string, string> {
  const given: Record<string, string> = {
    ...readClientSettings(file),
    ...readClientSettings(values['command-config']),
    ...keyValues('consumer-property', values['consumer-property']),
    ...keyValues('command-property', values['command-property']),
  };
  const { 'group.id': groupId = values.group } = given;
  if (values.group !== undefined && groupId !== values.group) {
    throw new UsageError(`--group is '${values.group}', but the properties of the consumer set group.id=${groupId}`);
  }
  return groupId === undefined ? given : { ...given, 'group.id': groupId };
}

/** Returns the error that ends the command. With a `remedy`, a fault of the record itself is only reported. */
export function printFailure(record: ConsumerRecord, error: unknown, remedy: string | false): Error | undefined {
  if (error instanceof CommandError) return error;
  const where = `${record.topic}-${record.partition} at offset ${record.offset}`;
  const message = `Error processing message of ${where}: ${(error as Error).message}`;
  if (!remedy) return new CommandError(message, { cause: error });
  process.stderr.write(`${message}; ${remedy}\n`);
  return undefined;
}
