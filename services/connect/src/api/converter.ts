import type { ClientLogger } from '@naru/client';
import type { SchemaAndValue } from '../data/schema.ts';
import type { Awaitable } from './connector.ts';
import type { Configurable, PluginConfig, PluginSettings, Properties } from './plugin.ts';

/** A value that was converted, but not exactly. */
export interface ConversionLoss {
  /** The topic of the record. */
  readonly topic: string;
  /** Names the field, the loss and the remedy. */
  readonly problem: string;
  /** The connector's setting that prevents the loss, as `KEY=VALUE`, if there is one. */
  readonly setting?: string | undefined;
}

/** Converts keys, values or header values. Return a promise only when there is something to wait for. */
export interface Converter {
  /** Returns the bytes of a value. Throws a `DataError` if the value cannot be written. */
  fromConnect(topic: string, data: SchemaAndValue): Awaitable<Uint8Array | null>;
  /** Returns the value of the bytes. Throws a `DataError` if they are invalid. */
  toConnect(topic: string, bytes: Buffer | null): Awaitable<SchemaAndValue>;
  /** Receives the function with which the converter reports its losses to the connector's status. */
  reportLosses?(report: (loss: ConversionLoss) => void): void;
}

/** A converter with its settings, which follow a prefix such as `value.converter.`. */
export interface ConverterPlugin<S extends PluginSettings = PluginSettings> extends Configurable<S> {
  /** Creates the converter of one task. */
  create(
    config: PluginConfig<S>,
    part: 'key' | 'value' | 'header',
    properties: Properties,
    log?: ClientLogger,
  ): Awaitable<Converter>;
}

/** Defines a converter. */
export function converter<const S extends PluginSettings>(definition: ConverterPlugin<S>): ConverterPlugin<S> {
  return definition;
}
