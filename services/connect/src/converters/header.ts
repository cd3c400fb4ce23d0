import { isUtf8 } from 'node:buffer';
import { converter } from '../api/converter.ts';
import { headerText, parseHeaderText } from '../data/header-text.ts';

/** Kafka's `SimpleHeaderConverter`. Unlike Java's, it writes every header that it has read with the same bytes. */
export const SimpleHeaderConverter = converter({
  config: {},
  create: () => ({
    fromConnect(_topic, { schema, value }) {
      if (value === null || value === undefined) return null;
      return value instanceof Uint8Array && schema === undefined ? value : Buffer.from(headerText(value, schema));
    },
    toConnect: (_topic, bytes) =>
      bytes !== null && isUtf8(bytes) ? parseHeaderText(bytes.toString()) : { value: bytes },
  }),
});
