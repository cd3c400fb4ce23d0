import { closest } from '@naru/config';
import { remark, UsageError } from '../flags.ts';

/**
 * Checks the keys of `--property`. Kafka's tools ignore unknown keys, and tutorials pass settings of the client or of a
 * schema registry this way. Such a key therefore gets a remark, and only a misspelled key is an error.
 */
export function checkProperties(of: 'reader' | 'formatter', keys: readonly string[], known: readonly string[]): void {
  const client = of === 'reader' ? 'producer' : 'consumer';
  for (const key of keys.filter((one) => !known.includes(one))) {
    // `key.serializer` resembles `key.separator`, but is a setting of the client.
    const similar = /serializer/.test(key) ? undefined : closest(key, known);
    if (similar !== undefined && Math.abs(similar.length - key.length) <= 2) {
      throw new UsageError(`unknown ${of} property '${key}'; available: ${known.join(', ')}`);
    }
    remark(`the ${of} property ${key} has no effect; pass a setting of the ${client} with --command-property`);
  }
}
