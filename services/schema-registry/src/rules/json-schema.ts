import { createValidator, eachSubschema, type JsonSchema, parseJsonSchema } from '../formats/json-draft.ts';
import { isObject, type JsonObject, rewriteJson, sortedKeys } from '../formats/json-text.ts';
import { Inclusion } from './json-inclusion.ts';
import { resolveReferences } from './json-references.ts';
import type { Rules } from './rules.ts';

interface Parsed {
  readonly text: string;
  readonly root: JsonSchema;
  readonly targets: ReadonlyMap<JsonObject, JsonSchema>;
}

// The keywords that later drafts have added are not verified, and those drafts may keep the older form of `items`.
const metaSchema = createValidator('07').getSchema('http://json-schema.org/draft-07/schema')!;

/** A reader is compatible with a writer if it accepts every value that the writer accepts. */
export const jsonRules: Rules<Parsed> = {
  parse(text, dependencies) {
    const { root } = parseJsonSchema(text);
    if (!metaSchema(root)) {
      const { instancePath, message, params } = metaSchema.errors![0]!;
      throw new Error(`#${instancePath} ${message} ${params.allowedValues?.join(', ') ?? ''}`.trim());
    }
    if (isObject(root)) eachSubschema(root, checkPatterns);
    return { text, root, targets: resolveReferences(root, dependencies) };
  },
  text: ({ text }, normalize) => rewriteJson(text, (json) => (normalize ? sortedKeys(json) : json)),
  compare(reader, writer, names) {
    const inclusion = new Inclusion(new Map([...reader.targets, ...writer.targets]), names);
    return [...new Set(inclusion.problems(reader.root, [writer.root], '$'))];
  },
};

function checkPatterns({ pattern = '', patternProperties }: JsonObject): void {
  // Java's clients also accept flags such as (?i).
  for (const source of [pattern, ...Object.keys(patternProperties ?? {})])
    RegExp(String(source).replace(/\(\?\w+\)/g, ''));
}
