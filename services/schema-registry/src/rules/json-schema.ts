import { type JsonDocument, parseJsonSchema } from '../formats/json-schema.ts';
import { numberIdentity, parseExactJson, printJson, sortedKeys } from '../formats/json-text.ts';
import { Inclusion } from './json-inclusion.ts';
import type { Rules } from './rules.ts';

/** A reader is compatible with a writer if it accepts every value that the writer accepts. */
export const jsonRules: Rules<JsonDocument & { readonly json: unknown }> = {
  parse: (text, dependencies) => ({ ...parseJsonSchema(text, dependencies), json: parseExactJson(text) }),
  check({ problem }) {
    if (problem !== undefined) throw new Error(problem);
  },
  text: ({ json }, normalize) => printJson(normalize ? sortedKeys(json) : json),
  identity: ({ json }, normalize) => printJson(normalize ? sortedKeys(json) : json, numberIdentity),
  outline: (text) => text.replace(/\s+|-?\d[\d.eE+-]*/g, ''),
  compare(reader, writer, names) {
    const inclusion = new Inclusion(new Map([...reader.targets, ...writer.targets]), names);
    return [...new Set(inclusion.problems(reader.definitions[0]!, [writer.definitions[0]!], '$'))];
  },
};
