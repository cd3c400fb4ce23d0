// The layer below the serdes, for Connect's converters and the console tools. It exposes the types of the libraries.
export { BoundedMap, LoadCache } from '../client/cache.ts';
export { registryClientSettings } from '../client/settings.ts';
export { type AvroType, decimalScaleOf } from '../formats/avro-schema.ts';
export type { AvroFormat } from './avro.ts';
export * from './codecs.ts';
export type { Format, FormatOptions } from './format.ts';
export { readFrame } from './framing.ts';
export type { JsonFormat } from './json-schema.ts';
export type { ProtobufFormat } from './protobuf.ts';
export { serializerSettings } from './settings.ts';
