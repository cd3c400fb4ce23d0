import { createHash } from 'node:crypto';
import { cpuUsage } from 'node:process';
import { createContext, Script } from 'node:vm';
import { SchemaError } from '../errors.ts';
import { sortedKeys } from '../formats/json-text.ts';
import type { Dependencies, Schema, SchemaType } from '../schema.ts';
import { avroRules } from './avro.ts';
import { jsonRules } from './json-schema.ts';
import { protobufRules } from './protobuf.ts';
import type { Names, Rules } from './rules.ts';

const rules: Readonly<Record<SchemaType, Rules>> = { JSON: jsonRules, PROTOBUF: protobufRules, AVRO: avroRules };

export const schemaTypes = Object.keys(rules) as readonly SchemaType[];

const digestOf = (parts: readonly unknown[]): string =>
  createHash('sha256').update(JSON.stringify(parts)).digest('base64');

/** Returns a cheap digest of a stored text. Schemas with different outlines need not be compared. */
export function outlineOf({ schemaType = 'AVRO', schema }: Schema): string {
  return digestOf([schemaType, rules[schemaType].outline(schema)]);
}

/** Returns a text that is equal for equal lists of references. */
export function targetsOf({ references = [] }: Schema, normalize: boolean): string {
  const targets = references.map(({ name, subject, version }) => [name, subject, version]);
  return JSON.stringify(normalize ? targets.sort() : targets);
}

/** A schema of any format. The constructor and all methods throw `SchemaError`. */
export class ParsedSchema {
  readonly source: Schema;
  readonly #type: SchemaType;
  readonly #rules: Rules;
  readonly #parsed: unknown;

  constructor(source: Schema, dependencies: Dependencies) {
    this.source = source;
    this.#type = source.schemaType ?? 'AVRO';
    this.#rules = rules[this.#type];
    this.#parsed = this.#limited(() => this.#rules.parse(source.schema, dependencies));
  }

  /** Checks what is demanded of a new schema, but not of a stored one. `isStrict` is `validateNewSchemas`. */
  checked(isStrict = true): this {
    this.#limited(() => this.#rules.check(this.#parsed, isStrict));
    return this;
  }

  /** Returns the text that the registry stores. */
  text(normalize: boolean): string {
    return this.#limited(() => this.#rules.text(this.#parsed, normalize));
  }

  /** Returns a digest that is equal for all texts that count as the same schema. */
  fingerprint(normalize: boolean): string {
    return digestOf([this.#type, this.#limited(() => this.#rules.identity(this.#parsed, normalize))]);
  }

  /** Returns a digest that also depends on how the schema, its references and its contract are written. */
  spelling(normalize: boolean): string {
    const { spelling = this.#rules.text } = this.#rules;
    const { metadata, ruleSet } = this.source;
    const text = this.#limited(() => spelling(this.#parsed, normalize));
    return digestOf([text, targetsOf(this.source, normalize), sortedKeys([metadata, ruleSet])]);
  }

  formatted(format: 'serialized' | 'resolved'): string {
    return this.#limited(() => this.#rules.formats?.[format]?.(this.#parsed) ?? this.source.schema);
  }

  /** Returns the reasons why this schema cannot read all data that was written with `writer`. */
  problemsReading(writer: ParsedSchema, names: Names): string[] {
    if (this.#type === writer.#type)
      return this.#limited(() => this.#rules.compare(this.#parsed, writer.#parsed, names));
    return [`${names.writer} has the type ${writer.#type}, but ${names.reader} has the type ${this.#type}`];
  }

  #limited<T>(work: () => T): T {
    try {
      return withTimeLimit(work);
    } catch (cause) {
      // The libraries quote whole schemas.
      const reason = String((cause as Error).message).slice(0, 500);
      const text = /call stack/.test(reason) ? 'its definitions are circular or nested too deeply' : reason;
      throw new SchemaError(`Invalid ${this.#type} schema: ${text}`, { cause });
    }
  }
}

const timeLimitMs = 3_000;
const script = new Script('work()');
const context = createContext();

/**
 * Even a small schema can need exponential time, in its unions or in a regular expression. A script with a timeout is
 * the only way to interrupt synchronous code.
 */
function withTimeLimit<T>(work: () => T): T {
  for (let timeout = timeLimitMs; ; timeout *= 2) {
    const before = cpuUsage();
    try {
      context.work = work;
      return script.runInContext(context, { timeout });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error;
    }
    // The schema is not at fault if the process was suspended or had to wait for a processor.
    if (cpuUsage(before).user / 1_000 > timeLimitMs / 2) {
      throw new Error(`it is too complex to be checked in ${timeLimitMs} ms; simplify its unions and patterns`);
    }
  }
}
