import { ConfigError, defineConfig, type Settings } from '@naru/config';
import type {
  Configurable,
  Converter,
  ConverterPlugin,
  Predicate,
  Properties,
  Transform,
  TransformPlugin,
} from '@naru/connect';
import { builtInConverters } from '../../../services/connect/src/converters/built-in.ts';
import { builtInPredicates, builtInTransforms } from '../../../services/connect/src/transforms/built-in.ts';

/** Creates a built-in plugin without a worker. Throws a `ConfigError` if the settings are invalid. */
export async function configured<T extends Converter | Transform | Predicate = Converter>(
  name: string,
  properties: Properties = {},
  part: 'key' | 'value' = 'value',
): Promise<T> {
  const all = [...builtInConverters, ...builtInTransforms, ...builtInPredicates];
  const found = all.find((one) => one.name === name || one.aliases.includes(name))!;
  const plugin = await found.load();
  const config = defineConfig(plugin.config as Settings).parse(properties) as never;
  const missing = Object.keys(plugin.config).find((key) => plugin.config[key]!.required && !(key in properties));
  const invalid = missing ?? Object.keys((plugin as Configurable).validate?.(config, properties) ?? {})[0];
  if (invalid !== undefined) throw new ConfigError(invalid, `'${invalid}' is missing or invalid`);
  if (!builtInConverters.includes(found as never)) return (plugin as TransformPlugin).create(config) as T;
  return (await (plugin as ConverterPlugin).create(config, part, properties)) as T;
}
