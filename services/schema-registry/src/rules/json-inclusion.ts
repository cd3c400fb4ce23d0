import type { JsonSchema } from '../formats/json-schema.ts';
import { isObject, type JsonObject } from '../formats/json-text.ts';
import { connectMeasure, decimalMeasure, differ, type Measure } from '../formats/measure.ts';
import {
  declarationsOf,
  dependentsOf,
  describeValue,
  entriesOf,
  guarantees,
  itemOf,
  type Kind,
  kinds,
  listOf,
  permits,
  tupleOf,
  valuesOf,
} from './json-keywords.ts';
import { changedMeaning, type Names } from './rules.ts';

/** A part of the values of a writer: those of one kind that satisfy all of `schemas`. */
interface Case {
  readonly kind: Kind;
  readonly schemas: readonly JsonObject[];
}

const anything: JsonObject = {};

/** Converters put the name of a logical type in the title. A decimal depends on its scale if it is base64. */
function measureOf({ type, title, 'connect.parameters': parameters }: JsonObject): Measure | undefined {
  if (type !== 'string') return connectMeasure(title);
  const isDecimal = title === 'org.apache.kafka.connect.data.Decimal' && isObject(parameters);
  return isDecimal ? decimalMeasure(Number(parameters.scale) || 0) : undefined;
}

/**
 * Tries to prove that a reader accepts all values of a writer. The writer is split into cases without alternatives, and
 * each case must guarantee each keyword of the reader. What cannot be proved in this way is reported as a problem.
 * As in Confluent's registry, `oneOf` counts as `anyOf`, and a required property may be missing if it has a default.
 */
export class Inclusion {
  readonly #targets: ReadonlyMap<JsonObject, JsonSchema>;
  readonly #names: Names;
  readonly #ids = new Map<JsonSchema, number>();
  /** The comparisons that have succeeded or are in progress. Assuming their success ends the recursion of `$ref`. */
  readonly #assumed = new Set<string>();
  readonly #assumedInOrder: string[] = [];
  readonly #failures = new Map<string, string[]>();

  constructor(targets: ReadonlyMap<JsonObject, JsonSchema>, names: Names) {
    this.#targets = targets;
    this.#names = names;
  }

  /** Returns why `reader` may reject a value that satisfies all of `writers`. */
  problems(reader: JsonSchema, writers: readonly JsonSchema[], path: string): string[] {
    const key = [reader, ...new Set(writers)].map((schema) => this.#idOf(schema)).join();
    if (reader === true || this.#assumed.has(key)) return [];
    const known = reader === false ? undefined : this.#failures.get(key);
    if (known !== undefined) return known;
    this.#assumed.add(key);
    const position = this.#assumedInOrder.push(key) - 1;
    const problems = [...new Set(this.#cases(writers).flatMap((one) => this.#check(reader, one, path)))];
    if (problems.length === 0) return problems;
    // The successes since then may depend on the wrong assumption.
    for (const later of this.#assumedInOrder.splice(position)) this.#assumed.delete(later);
    this.#failures.set(key, problems);
    return problems;
  }

  #idOf(schema: JsonSchema): number | undefined {
    if (!this.#ids.has(schema)) this.#ids.set(schema, this.#ids.size);
    return this.#ids.get(schema);
  }

  #includes(reader: unknown, writer: unknown): boolean {
    return this.problems(reader as JsonSchema, [writer as JsonSchema], '$').length === 0;
  }

  /** Returns the schemas that a value must satisfy together with this one. */
  #conjuncts(schema: JsonObject): JsonSchema[] {
    return [this.#targets.get(schema) ?? true, ...listOf(schema.allOf)];
  }

  #cases(pending: readonly JsonSchema[], schemas: readonly JsonObject[] = [anything]): Case[] {
    const [next, ...rest] = pending;
    if (next === false) return [];
    if (next === undefined) {
      const possible = kinds.filter((kind) => schemas.every((schema) => permits(schema, kind)));
      const values = schemas.map(valuesOf).find(Boolean);
      if (values === undefined) return possible.map((kind) => ({ kind, schemas }));
      return [...values]
        .filter((value) => schemas.every((schema) => valuesOf(schema)?.has(value) ?? true))
        .map((value) => describeValue(JSON.parse(value)))
        .filter(({ type }) => possible.includes(type))
        .map((facts) => ({ kind: facts.type, schemas: [facts, ...schemas] }));
    }
    if (next === true || schemas.includes(next)) return this.#cases(rest, schemas);
    const choices = listOf(next.anyOf ?? [true]).flatMap((a) => listOf(next.oneOf ?? [true]).map((b) => [a, b]));
    return choices.flatMap((choice) => this.#cases([...choice, ...this.#conjuncts(next), ...rest], [...schemas, next]));
  }

  #check(reader: JsonSchema, written: Case, path: string): string[] {
    const { kind, schemas } = written;
    const names = this.#names;
    const rejects = (what: string): string[] => [
      `${path}: ${names.writer} permits ${what}, but ${names.reader} does not`,
    ];
    if (!isObject(reader)) return reader ? [] : rejects('it');
    if (!permits(reader, kind)) return rejects(`the type ${kind}`);
    const [value = 'values outside of the enum'] = valuesOf(schemas[0]!) ?? [];
    if (valuesOf(reader)?.has(value) === false) return rejects(value);
    const [to, from] = [measureOf(reader), schemas.map(measureOf).find(Boolean)];
    if (kind !== 'null' && differ(to, from)) return [`${path}: ${changedMeaning(to!.label, from!.label, names)}`];
    return [
      ...this.#stricterKeywords(reader, written).map(
        (keyword) => `${path}: '${keyword}' in ${names.reader} may reject values of ${names.writer}`,
      ),
      ...this.#conjuncts(reader).flatMap((part) => this.#check(part, written, path)),
      ...[reader.anyOf, reader.oneOf].flatMap((branches) => this.#checkUnion(listOf(branches), written, path)),
      ...(kind === 'object' ? this.#checkObject(reader, schemas, path) : []),
      ...(kind === 'array' ? this.#checkArray(reader, schemas, path) : []),
    ];
  }

  #stricterKeywords(reader: JsonObject, { kind, schemas }: Case): string[] {
    const keeps = (keyword: string, writer: JsonObject): boolean =>
      this.#includes(reader[keyword] ?? true, writer[keyword] ?? true);
    const tests: NonNullable<(typeof guarantees)[Kind]> = {
      ...guarantees[kind],
      not: (writer) => this.#includes(writer.not ?? false, reader.not),
      if: (writer) =>
        'if' in writer &&
        this.#includes(writer.if, reader.if) &&
        ['if', 'then', 'else'].every((key) => keeps(key, writer)),
      propertyNames: (writer) => kind !== 'object' || keeps('propertyNames', writer),
      contains: (writer) => kind !== 'array' || ('contains' in writer && keeps('contains', writer)),
    };
    return Object.entries(tests)
      .filter(
        ([keyword, holds]) => keyword in reader && !schemas.some((one) => holds(one, reader[keyword] as never, kind)),
      )
      .map(([keyword]) => keyword);
  }

  /** If no branch accepts the case, the problems of the most similar branch are returned. */
  #checkUnion(branches: readonly JsonSchema[], written: Case, path: string): string[] {
    const ofKind = branches.filter((branch) => (isObject(branch) ? permits(branch, written.kind) : branch));
    let fewest: string[] | undefined;
    for (const branch of ofKind.length > 0 ? ofKind : branches) {
      const problems = this.#check(branch, written, path);
      if (problems.length === 0) return problems;
      if (fewest === undefined || problems.length < fewest.length) fewest = problems;
    }
    return fewest ?? [];
  }

  #checkArray(reader: JsonObject, writers: readonly JsonObject[], path: string): string[] {
    const length = Math.max(...[reader, ...writers].map((schema) => tupleOf(schema).length));
    return Array.from({ length: length + 1 }, (_, index) => {
      const items = writers.map((writer) => (Number(writer.maxItems) <= index ? false : itemOf(writer, index)));
      return this.problems(itemOf(reader, index), items, `${path}[${index < length ? index : '*'}]`);
    }).flat();
  }

  #checkObject(reader: JsonObject, writers: readonly JsonObject[], path: string): string[] {
    const names = this.#names;
    const namesIn = (keyword: string): string[] => [
      ...new Set([reader, ...writers].flatMap((schema) => Object.keys(schema[keyword] ?? {}))),
    ];
    const present = new Set(writers.flatMap((writer) => listOf<string>(writer.required)));
    const missing = listOf<string>(reader.required).filter(
      (name) => !present.has(name) && !declarationsOf(reader, name).some((part) => isObject(part) && 'default' in part),
    );
    return [
      ...missing.map(
        (name) => `${path}.${name}: the property is required in ${names.reader}, but not in ${names.writer}`,
      ),
      ...namesIn('properties').flatMap((name) => this.#checkProperty(reader, writers, name, `${path}.${name}`)),
      ...[...namesIn('patternProperties'), undefined].flatMap((pattern) => {
        const written = writers.map((writer) => undeclaredOf(writer, pattern));
        return this.problems(undeclaredOf(reader, pattern), written, `${path}.${pattern ? `/${pattern}/` : '*'}`);
      }),
      ...dependentsOf(reader).flatMap(([name, demand]) => {
        const given = writers.flatMap(dependentsOf).flatMap(([other, part]) => (other === name ? [part] : []));
        const cases = this.#cases(given, writers).filter(({ kind }) => kind === 'object');
        return cases.flatMap((one) => this.#check(demand, one, `${path}[?${name}]`));
      }),
    ];
  }

  #checkProperty(reader: JsonObject, writers: readonly JsonObject[], name: string, path: string): string[] {
    const written = writers.flatMap((writer) => this.#propertyOf(writer, name));
    const problems = this.#propertyOf(reader, name).flatMap((part) => this.problems(part, written, path));
    if (problems.length === 0 || written.some((part) => part !== true)) return problems;
    const reason = `${this.#names.writer} permits any value, because it lacks "additionalProperties": false`;
    return [`${path}: ${this.#names.reader} restricts the property, but ${reason}`];
  }

  #propertyOf(schema: JsonObject, name: string): JsonSchema[] {
    const declared = declarationsOf(schema, name);
    if (declared.length > 0) return declared;
    const isLeftToParts = 'unevaluatedProperties' in schema && !('additionalProperties' in schema);
    const evaluates = ({ schemas }: Case): boolean => schemas.some((part) => declarationsOf(part, name).length > 0);
    return [(isLeftToParts && this.#cases([schema]).some(evaluates)) || undeclaredOf(schema)];
  }
}

/** Returns the schema of the properties that only match a pattern, or nothing. Patterns are assumed not to overlap. */
function undeclaredOf(schema: JsonObject, pattern?: string): JsonSchema {
  const matching = entriesOf(schema.patternProperties).find(([own]) => own === pattern)?.[1];
  return (matching ?? schema.additionalProperties ?? schema.unevaluatedProperties ?? true) as JsonSchema;
}
