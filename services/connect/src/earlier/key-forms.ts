// Without a schema, Java and the releases before 0.10 write a date as a number and a decimal as base64. In a key, the
// readable form would move a row to another partition, so only a connector that has begun with it may use it.
import type { Converter } from '../api/converter.ts';
import { ConnectError } from '../api/errors.ts';
import { JsonConverter } from '../converters/json/converter.ts';
import { StringConverter } from '../converters/simple.ts';
import { readable } from '../data/readable.ts';
import type { Plan } from '../plugins/plan.ts';

export function writesReadableKeys({ converters: { key } }: Plan): boolean {
  const config = key.config as Readonly<Record<string, unknown>>;
  const hasNoSchemas = key.plugin === JsonConverter ? !config['schemas.enable'] : key.plugin === StringConverter;
  return hasNoSchemas && config['lossy.conversions'] !== 'allow';
}

/** Makes the converter of a plan that `writesReadableKeys` stop at a key that had other bytes before. */
export async function withEarlierKeys(converter: Converter, { converters: { key } }: Plan): Promise<Converter> {
  const config = { ...key.config, 'lossy.conversions': 'allow' };
  const earlier = await key.plugin.create(config, 'key', key.properties);
  return {
    ...converter,
    fromConnect(topic, data) {
      const bytes = converter.fromConnect(topic, data) as Buffer;
      if (readable(data.value, data.schema) === data.value) return bytes;
      if (bytes.equals(earlier.fromConnect(topic, data) as Buffer)) return bytes;
      throw new ConnectError(
        'this connector may have written a decimal, date, time or bit string in a key in a form that means nothing ' +
          'without its schema, and the readable form would move the key to another partition: ' +
          'keep the bytes and partitions with key.converter.lossy.conversions=allow, ' +
          'use a key.converter that writes schemas, or make the field a string with Cast$Key',
      );
    },
  };
}
