import { type StreamRecord, withValue } from '../record.ts';
import type { ProcessorSupplier } from '../topology/processor.ts';

/** `{ ...record }` copies this property, so even records that are forwarded much later can be checked. */
const receivedKey = Symbol('received key');

type Marked<K, V> = StreamRecord<K, V> & { readonly [receivedKey]?: K };

/** Wraps a processor so that it fails if it changes a key, which would leave the record in the wrong partition. */
export function withFixedKeys<K, V, R>(supplier: ProcessorSupplier<K, V, K, R>): ProcessorSupplier<K, V, K, R> {
  return (context) => {
    let current: Marked<K, V> | undefined;
    const forward = (record: Marked<K, R>, child?: string): void => {
      if (!Object.is(record.key, receivedKey in record ? record[receivedKey] : current?.key))
        throw new TypeError('processValues must keep the key: forward { ...record, value }, or use process');
      context.forward(withValue(record, record.value), child);
    };
    const processor = supplier({ ...context, forward });
    return {
      process: (record) => {
        current = { ...record, [receivedKey]: record.key };
        return processor.process(current);
      },
      close: () => processor.close?.(),
    };
  };
}
