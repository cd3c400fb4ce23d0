/**
 * The interface for connectors, converters and transforms. Start with `sink` and `source`.
 *
 * @module naru/connect
 */
export * from './api/connector.ts';
export * from './api/converter.ts';
export * from './api/errors.ts';
export type { Configurable, PluginConfig, PluginSetting, PluginSettings, Properties } from './api/plugin.ts';
export type * from './api/record.ts';
export type { Repair, RepairCause, RepairRequest, SourceRepairs } from './api/repairs.ts';
export * from './api/transform.ts';
export type * from './api/warnings.ts';
export { Decimal } from './data/decimal.ts';
export { jsonText } from './data/json.ts';
export type { Field, Schema, SchemaAndValue, SchemaType } from './data/schema.ts';
