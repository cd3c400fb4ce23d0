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

/** A valid schema of any format. The constructor and all methods throw `SchemaError`. */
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

  /** Returns the text that the registry stores. */
  text(normalize: boolean): string {
    return this.#limited(() => this.#rules.text(this.#parsed, normalize));
  }

  /** Returns a digest that is equal for the schemas that share an id. */
  fingerprint(normalize: boolean): string {
    const { references = [], metadata, ruleSet } = this.source;
    const { identity = this.#rules.text } = this.#rules;
    const text = this.#limited(() => identity(this.#parsed, normalize));
    const targets = references.map(({ name, subject, version }) => [name, subject, version]);
    const parts = [this.#type, text, normalize ? targets.sort() : targets, sortedKeys([metadata, ruleSet])];
    return createHash('sha256').update(JSON.stringify(parts)).digest('base64');
  }

  serialized(): string {
    return this.#limited(() => this.#rules.serialized?.(this.#parsed) ?? this.source.schema);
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
