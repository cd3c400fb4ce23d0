import assert from 'node:assert';
import { DataError } from '@naru/connect';
import { MemoryRegistry } from '../../../services/connect/src/converters/testing/memory-registry.ts';
import { order } from '../../../services/connect/src/converters/testing/samples.ts';
import { configured } from '../../connect/formats/configured.ts';
import type { FuzzTarget } from '../target.ts';

const types = ['AVRO', 'PROTOBUF', 'JSON'] as const;
const json = await configured('JsonConverter', { 'decimal.format': 'NUMERIC' });

/**
 * Connect's converters for a schema registry. An input has the index of a format, a registered schema, and a record
 * that begins with its magic byte 0. The value that is read must match its schema, which `JsonConverter` verifies.
 */
export const target: FuzzTarget = {
  seeds: await Promise.all(
    types.map(async (type, index) => {
      const registry = new MemoryRegistry(type);
      const record = await registry.converter().fromConnect('t', order);
      return Buffer.concat([Buffer.of(index), Buffer.from(registry.texts[0]!), record!]);
    }),
  ),
  bytesMax: 2_048,
  check: async (input) => {
    const end = input.indexOf(0, 1);
    if (end < 0) return false;
    const converter = new MemoryRegistry(types[input[0]! % types.length]!, input.toString('utf8', 1, end)).converter();
    const read = async () => converter.toConnect('t', input.subarray(end));
    const data = await read().catch((error) => assert(error instanceof DataError, error));
    if (data) json.fromConnect('t', data);
    return data !== undefined;
  },
};
