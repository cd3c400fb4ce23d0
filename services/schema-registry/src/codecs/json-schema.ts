import { serdes } from '@naru/client';
import formats from 'ajv-formats';
import { createValidator, type JsonDocument, parseJsonSchema } from '../formats/json-draft.ts';
import { isObject, parseJson } from '../formats/json-text.ts';
import type { Dependencies } from '../schema.ts';
import type { Format, FormatOptions, Source } from './format.ts';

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
  const document = parseJsonSchema(text);
  const validate = options.validate === false ? undefined : validatorOf(document, dependencies);
  const bytesOf = (value: unknown): Buffer => json.serialize(value, context) as Buffer;
  const { title } = isObject(document.root) ? document.root : {};
  return {
    json: parseJson(text),
    dependencies: new Map([...dependencies].map(([name, source]) => [name, parseJson(source)])),
    name: typeof title === 'string' ? title : undefined,
    encode(value) {
      const payload = bytesOf(value);
      validate?.(value, payload);
      return payload;
    },
    decode(payload) {
      const value = json.deserialize(payload, context);
      validate?.(value, payload);
      return value;
    },
    toJson: (value) => bytesOf(value).toString(),
  };
}

function validatorOf(document: JsonDocument, dependencies: Dependencies): (value: unknown, payload: Buffer) => void {
  const ajv = createValidator(document.draft, { validateSchema: false, unicodeRegExp: false });
  formats.default(ajv);
  const { $id: base } = isObject(document.root) ? document.root : {};
  for (const [name, text] of dependencies) {
    ajv.addSchema(parseJsonSchema(text).root, ajv.opts.uriResolver.resolve(String(base ?? ''), name));
  }
  const isValid = ajv.compile(document.root);
  return (value, payload) => {
    // A Date or a bigint is valid only in the form that the payload has.
    if (isValid(value) || isValid(JSON.parse(payload.toString()))) return;
    const { instancePath, message, params } = isValid.errors!.at(-1)!;
    const property = params.additionalProperty === undefined ? '' : `, such as '${params.additionalProperty}'`;
    throw new Error(`${instancePath === '' ? 'the value' : `the property ${instancePath}`} ${message}${property}`);
  };
}
