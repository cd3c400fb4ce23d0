import { serdes } from '@naru/client';
import formats from 'ajv-formats';
import { validators } from '../formats/json-draft.ts';
import { compilePattern } from '../formats/json-pattern.ts';
import { type JsonDocument, parseJsonSchema } from '../formats/json-schema.ts';
import { isObject, type JsonObject, parseJson } from '../formats/json-text.ts';
import type { Format, FormatOptions, Source } from './format.ts';
import { exactKeywords } from './json-keywords.ts';

/** A JSON schema. Values are written and read like those of the SDK's `serdes.json()`. */
export interface JsonFormat extends Format {
  /** The parsed text of the schema. */
  readonly json: unknown;
  /** The parsed texts of the referenced schemas, by the names of the references. */
  readonly dependencies: ReadonlyMap<string, unknown>;
}

const json = serdes.json();
const context = { topic: '', part: 'value' as const, headers: [] };

export function compile({ text, dependencies }: Source, options: FormatOptions): JsonFormat {
  const root = parseJson(text);
  if (!isObject(root) && typeof root !== 'boolean') throw new Error('it must be an object or a boolean');
  const validate = options.validate === false ? undefined : validatorOf(parseJsonSchema(text, dependencies));
  const bytesOf = (value: unknown): Buffer => json.serialize(value, context) as Buffer;
  const { title } = isObject(root) ? root : {};
  return {
    json: root,
    dependencies: new Map([...dependencies].map(([name, source]) => [name, parseJson(source)])),
    name: typeof title === 'string' ? title : undefined,
    encode(value) {
      const payload = bytesOf(value);
      validate?.(value, payload);
      return payload;
    },
    decode(payload) {
      const value = json.deserialize(options.replacesInvalidText ? Buffer.from(payload.toString()) : payload, context);
      validate?.(value, payload);
      return value;
    },
    toJson: (value) => bytesOf(value).toString(),
  };
}

const regExp = Object.assign((pattern: string) => compilePattern(pattern), { code: 'compilePattern' });

function validatorOf({ draft, definitions, problem }: JsonDocument): (value: unknown, payload: Buffer) => void {
  if (problem !== undefined) throw new Error(problem);
  const ajv = new validators[draft]({
    strict: false,
    logger: false,
    ownProperties: true,
    meta: false,
    validateSchema: false,
    code: { regExp },
  });
  formats.default(ajv);
  for (const exact of exactKeywords) ajv.removeKeyword(exact.keyword).addKeyword({ ...exact, errors: false });
  const isValid = ajv.compile({ $ref: '#/definitions/0', definitions: { ...definitions } });
  return (value, payload) => {
    // What counts is the payload, in which a Date is a string, for example.
    if (isValid(isPlainJson(value) ? value : JSON.parse(payload.toString()))) return;
    const { instancePath, message, params } = isValid.errors!.at(-1)!;
    const property = params.additionalProperty === undefined ? '' : `, such as '${params.additionalProperty}'`;
    throw new Error(`${instancePath === '' ? 'the value' : `the property ${instancePath}`} ${message}${property}`);
  };
}

/** Whether a value equals its parsed payload. This test is much faster than parsing. */
function isPlainJson(value: unknown): boolean {
  if (typeof value !== 'object')
    return typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean';
  if (value === null) return true;
  if (Array.isArray(value)) {
    for (const item of value) if (!isPlainJson(item)) return false;
    return !('toJSON' in value);
  }
  if (value.constructor !== Object) return false;
  for (const key in value) if (!isPlainJson((value as JsonObject)[key])) return false;
  return true;
}
