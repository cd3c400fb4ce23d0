import type { Schema } from '../schema.ts';
import { digestOf } from '../server/contracts.ts';

/** Returns the different GUID that releases up to 0.3.0 gave a schema with a contract. Records may still carry it. */
export function formerGuidOf(schema: Schema): string | undefined {
  const { metadata, ruleSet } = schema;
  return metadata || ruleSet ? digestOf(schema, JSON.stringify([metadata, ruleSet])) : undefined;
}
