// The APIs that brokers serve to clients, with the schemas of both protocols in one form.

import { globSync } from 'node:fs';
import { join } from 'node:path';
import type { Api, Fields } from '@naru/kafka-protocol';
import { brokerMethods, type Method, shareMethods } from '@naru/rpc';
import protobuf from 'protobufjs';
import { defaultOf, isNullable, plainFields } from '../../packages/kafka-protocol/src/field-layout.ts';
import { clientApis } from '../../services/broker/src/requests/client-apis.ts';
import type { KafkaApi } from '../../services/broker/src/requests/kafka/kafka-api.ts';
import type { KafkaDependencies } from '../../services/broker/src/requests/kafka/kafka-dependencies.ts';
import { kafkaRegistry } from '../../services/broker/src/requests/kafka/registry.ts';

export interface Field {
  readonly name: string;
  readonly kind: 'single' | 'list' | 'map';
  /** The fields of a structure, or of the entries of a list. */
  readonly fields: readonly Field[] | undefined;
  /** The value of a field that a client does not set. */
  readonly unset: unknown;
}

export type ServedApi = { readonly name: string; readonly fields: readonly Field[] } & (
  | { readonly protocol: 'Kafka'; readonly api: Api; readonly version: number }
  | { readonly protocol: 'gRPC'; readonly method: Method<unknown, unknown> }
);

function kafkaFields(fields: Fields, version: number): Field[] {
  return plainFields(fields, { version, isFlexible: true }).map(([name, field]) => {
    const { type } = field.type.kind === 'array' ? field.type.of : field;
    return {
      name,
      kind: field.type.kind === 'array' ? 'list' : 'single',
      fields: type.kind === 'struct' ? kafkaFields(type.fields, version) : undefined,
      unset: isNullable(field, version) ? null : (defaultOf(field) ?? new Uint8Array()),
    };
  });
}

function grpcFields({ fieldsArray }: protobuf.Type): Field[] {
  const scalars: Record<string, unknown> = { string: '', bool: false, bytes: new Uint8Array() };
  return fieldsArray.map(({ name, map, repeated, resolvedType, type, partOf }) => {
    const fields = resolvedType instanceof protobuf.Type ? grpcFields(resolvedType) : undefined;
    if (map) return { name, kind: 'map', fields, unset: {} };
    if (repeated) return { name, kind: 'list', fields, unset: [] };
    return { name, kind: 'single', fields, unset: partOf || fields ? undefined : (scalars[type] ?? 0) };
  });
}

function grpcApis(): ServedApi[] {
  const cwd = join(import.meta.dirname, '../../proto');
  const root = new protobuf.Root();
  root.resolvePath = (_, path) => join(cwd, path);
  root.loadSync(globSync('naru/broker/v1/*.proto', { cwd })).resolveAll();
  const streams = Object.values({ ...brokerMethods, ...shareMethods }).filter(({ kind }) => kind === 'stream');
  return [...streams, ...clientApis.map(({ method }) => method)].map((method) => {
    const [, service = '', name = ''] = method.path.split('/');
    const request = root.lookupService(service).methods[name]?.resolvedRequestType as protobuf.Type;
    return { protocol: 'gRPC', name, method, fields: grpcFields(request) };
  });
}

/** The newest version, and each older one that has another list. */
function* versionsOf({ api, versions }: KafkaApi): Iterable<ServedApi> {
  const known: string[] = [];
  for (let version = versions.max; version >= versions.min; version--) {
    const fields = kafkaFields(api.request.fields, version);
    const added = listsOf(fields).filter((list) => !known.includes(list));
    known.push(...added);
    if (version === versions.max || added.length > 0) yield { protocol: 'Kafka', name: api.name, api, version, fields };
  }
}

export const servedApis: readonly ServedApi[] = [
  ...grpcApis(),
  ...[...kafkaRegistry({} as KafkaDependencies).values()].flatMap((api) => [...versionsOf(api)]),
];

/** The paths of all lists and maps, such as `topics.partitions`. */
export function listsOf(fields: readonly Field[] = []): string[] {
  return fields.flatMap(({ name, kind, fields: inner }) => [
    ...(kind === 'single' ? [] : [name]),
    ...listsOf(inner).map((path) => `${name}.${path}`),
  ]);
}
