import { Ajv } from 'ajv';
import { Ajv2019 } from 'ajv/dist/2019.js';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { isObject } from './json-text.ts';

/** Drafts 4 and 6 count as draft 7, which is also the default. */
export type Draft = '07' | '2019-09' | '2020-12';

export const validators: Readonly<Record<Draft, typeof Ajv>> = { '07': Ajv, '2019-09': Ajv2019, '2020-12': Ajv2020 };

/** `$schema` only selects the draft, and is never fetched. */
export function draftOf(document: unknown, fallback: Draft = '07'): Draft {
  if (!isObject(document) || typeof document.$schema !== 'string') return fallback;
  return (/2019-09|2020-12/.exec(document.$schema)?.[0] as Draft | undefined) ?? '07';
}

/** Returns ajv's copy of the meta-schema with this address, if there is one. */
export function metaSchemaAt(address: string): unknown {
  if (!/^https?:\/\/json-schema\.org\//.test(address)) return undefined;
  return new validators[draftOf({ $schema: address })]().schemas[address]?.schema;
}
