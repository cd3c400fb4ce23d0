import { isUtf8 } from 'node:buffer';
import { converter } from '../api/converter.ts';
import { headerText, parseHeaderText } from '../data/header-text.ts';
import { readable } from '../data/readable.ts';

/** Kafka's `SimpleHeaderConverter`. Unlike Java's, it writes every header that it has read with the same bytes. */
export const SimpleHeaderConverter = converter({
  config: {},
  create: () => ({
    fromConnect(_topic, { schema, value }) {
      if (value === null || value === undefined) return null;
      if (value instanceof Uint8Array && schema === undefined) return value;
      // A `Date` has text of its own, from which a sink infers its type.
      return Buffer.from(headerText(value instanceof Date ? value : readable(value, schema), schema));
    },
    toConnect: (_topic, bytes) =>
      bytes !== null && isUtf8(bytes) ? parseHeaderText(bytes.toString()) : { value: bytes },
  }),
});
