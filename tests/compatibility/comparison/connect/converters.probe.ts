import { type Converter, jsonText, type Properties } from '@naru/connect';
import type { SchemaType } from '@naru/schema-registry';
import { MemoryRegistry } from '../../../../services/connect/src/converters/testing/memory-registry.ts';
import { configured } from '../../../connect/formats/configured.ts';
import { attempt } from './attempt.ts';
import type { ConverterCase } from './converter-cases.ts';

/** Returns a converter, and the list in which it registers its schemas. */
export async function createConverter(name: string, settings: Properties = {}): Promise<[Converter, string[]]> {
  if (name.endsWith('Converter')) return [await configured(name, settings), []];
  const registry = new MemoryRegistry(name as SchemaType);
  return [registry.converter(settings), registry.texts];
}

export default async function observe(cases: readonly ConverterCase[]): Promise<object> {
  const observed: Record<string, unknown> = {};
  const parser = await configured('JsonConverter', { 'replace.null.with.default': 'false' });
  for (const { name, converter: plugin, settings, json } of cases) {
    const [converter, registered] = await createConverter(plugin, settings);
    observed[`bytes and value of ${name}`] = await attempt(async () => {
      const bytes = Buffer.from((await converter.fromConnect('t', await parser.toConnect('t', Buffer.from(json))))!);
      const { schema, value } = await converter.toConnect('t', bytes);
      if (name.includes(' untyped ')) return [bytes.toString('latin1'), value];
      observed[`registered schema of ${name}`] = registered.join().replace(/\s+/g, ' ');
      observed[`read schema of ${name}`] = jsonText(schema ?? null);
      return [bytes.toString('latin1'), value];
    });
  }
  return observed;
}
