// Compares the codecs and the registry with Java's libraries. NARU_SERDE_VALUES is the number of values per format.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { inspect } from 'node:util';
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { compileFormat } from '../../../services/schema-registry/src/codecs/codecs.ts';
import type { Format, FormatOptions } from '../../../services/schema-registry/src/codecs/format.ts';
import type { SchemaType } from '../../../services/schema-registry/src/schema.ts';
import { ifAvailable, mavenClassPath, Unavailable } from '../../harness/installed.ts';
import { Program, run } from '../../harness/processes.ts';
import { MemoryApi } from '../memory-api.ts';
import { avroSchemas } from './avro-schemas.ts';
import { Dice } from './dice.ts';
import { jsonSchema, jsonValues } from './json-schemas.ts';
import { protobufSchemas } from './protobuf-schemas.ts';

const values = Number(process.env.NARU_SERDE_VALUES ?? 2_000);
const count = 20;
const options = { timeout: 120_000 + 20 * values };
const dice = (perSchema: number): Dice[] =>
  Array.from({ length: Math.ceil(values / perSchema) }, (_, i) => new Dice(`${process.env.NARU_SEED ?? 1} ${i}`));

type Outcome = { readonly value?: unknown; readonly error?: string };
interface Response {
  readonly samples: readonly { payload: string; written: Outcome; read: Outcome }[];
  /** The reader's schema as Java sends it. */
  readonly printed: string;
  readonly isCompatible: boolean;
  readonly isEqual: boolean;
}

let java: Program | Unavailable;
let lines: AsyncIterator<string>;
let counts: Record<string, number>;
let differences: string[];

beforeAll(async () => {
  java = await ifAvailable(async () => {
    const jars = await mavenClassPath('serde-oracles', [
      'org.apache.avro:avro:1.12.1',
      'com.google.protobuf:protobuf-java:4.33.0',
      'com.google.api.grpc:proto-google-common-protos:2.61.0',
      'com.github.erosb:everit-json-schema:1.14.6',
    ]);
    const source = join(import.meta.dirname, 'Oracle.java');
    const program = new Program('java', ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-cp', jars, source]);
    // The output is too large to be collected.
    lines = createInterface(program.child.stdout.removeAllListeners('data'))[Symbol.asyncIterator]();
    return program;
  });
}, 200_000);
afterAll(() => (java instanceof Program ? java[Symbol.asyncDispose]() : undefined));
beforeEach(({ skip }) => {
  [counts, differences] = [{}, []];
  if (java instanceof Unavailable) skip(java.message);
});
afterEach(() => {
  console.log(counts);
  expect(differences.sort((a, b) => a.length - b.length).slice(0, 5)).toEqual([]);
});

async function ask<T>(request: object): Promise<T> {
  (java as Program).child.stdin.write(`${JSON.stringify(request)}\n`);
  const line = await lines.next();
  const { value, error }: Outcome = line.done ? { error: (java as Program).stderr } : JSON.parse(line.value);
  if (error !== undefined) throw new Error(`${error}: ${JSON.stringify(request)}`);
  return value as T;
}

/** Converts a value that Java has described. */
function revived(value: unknown): unknown {
  if (typeof value === 'string') {
    const [type, text] = [value[0], value.slice(1)];
    return type === 's' ? text : type === 'b' ? Buffer.from(text, 'hex') : type === 'l' ? BigInt(text) : Number(text);
  }
  if (typeof value !== 'object' || value === null) return value;
  return Array.isArray(value)
    ? value.map(revived)
    : Object.fromEntries(Object.entries(value).map(([key, part]) => [key, revived(part)]));
}

/** Node's comparison cannot be used, because it is misled by a field with the name `constructor`. */
function isEqual(a: unknown, b: unknown): boolean {
  if (typeof a !== 'object' || typeof b !== 'object' || !a || !b) return Object.is(a, b);
  if (Object.getPrototypeOf(a) !== Object.getPrototypeOf(b) || Object.keys(a).length !== Object.keys(b).length)
    return false;
  return Object.entries(a).every(([key, part]) => Object.hasOwn(b, key) && isEqual(part, Object(b)[key]));
}

/** Counts the result of `action`. It must equal Java's, or both must fail. */
function compare(step: string, context: unknown, expected: Outcome, action: () => unknown): void {
  let [actual, result]: [unknown, string] = [undefined, 'differs'];
  try {
    actual = action();
    if (!expected.error && isEqual(actual, revived(expected.value))) result = 'equal';
  } catch (error) {
    [actual, result] = [String(error), expected.error ? 'both refuse' : 'only Naru refuses'];
  }
  const key = `${step}: ${result}`;
  counts[key] = (counts[key] ?? 0) + 1;
  if (result === 'equal' || result === 'both refuse' || counts[key] > 200) return;
  const [ours, theirs] = [actual, expected.error ?? revived(expected.value)].map((one) =>
    inspect(one, { depth: 9, sorted: true, breakLength: Infinity, compact: true }),
  );
  differences.push(`${key}: Naru ${ours}, Java ${theirs}, in ${context}`);
}

const exact: FormatOptions = { longs: 'bigint', wrapUnions: true };

function compile<T extends SchemaType>(type: T, text: string, settings = exact) {
  return compileFormat(type, { text, dependencies: new Map() }, settings).catch((error) => {
    compare('compile', text, {}, () => expect.fail(error.message));
    return undefined;
  });
}

/** Java reads bytes as a string by replacing those that are not UTF-8. Naru must refuse them. */
function unlessGarbled(read: Outcome, written: Outcome): Outcome {
  const [after = 0, before = 0] = [read, written].map((one) => JSON.stringify(one).split('\uFFFD').length);
  return after > before ? { error: 'replaced bytes' } : read;
}

async function exchange(context: unknown, { samples }: Response, writer: Format, evolve: Format['decode']) {
  const items = samples.map(({ payload, written, read }) => {
    compare('Java writes', context, written, () => writer.decode(Buffer.from(payload, 'hex')));
    compare('a later version reads', context, unlessGarbled(read, written), () => evolve(Buffer.from(payload, 'hex')));
    try {
      return Buffer.from(writer.encode(revived(written.value))).toString('hex');
    } catch (error) {
      return String(error);
    }
  });
  for (const [i, { value, error }] of (await ask<Outcome[]>({ kind: 'decode', items })).entries()) {
    compare('Naru writes', context, samples[i]!.written, () => (error ? expect.fail(items[i]) : revived(value)));
  }
}

function expectFound(schemaType: SchemaType, schema: string, printed: string): void {
  const api = new MemoryApi();
  compare("Java's spelling is found", [schema, printed], { value: true }, () => {
    const { id } = api.register('s', { schemaType, schema });
    const again = { schemaType, schema: printed };
    return api.lookup('s', again).id === id && api.register('other', again).id === id;
  });
}

test('Avro', options, async () => {
  for (const texts of dice(count).map(avroSchemas)) {
    const response = await ask<Response>({ kind: 'AVRO', writer: texts[0], reader: texts[1], count });
    expectFound('AVRO', texts[1], response.printed);
    const [writer, reader] = [await compile('AVRO', texts[0]), await compile('AVRO', texts[1])];
    if (!writer || !reader) continue;
    let evolve: Format['decode'] | undefined;
    await exchange(texts, response, writer, (payload) => {
      evolve ??= reader.resolve(writer);
      return evolve(payload);
    });
    const plain = (await compile('AVRO', texts[0], {}))!;
    for (const { payload, written } of response.samples) {
      compare('the default options', texts[0], written, () =>
        writer.decode(Buffer.from(plain.encode(plain.decode(Buffer.from(payload, 'hex'))))),
      );
    }
    const api = new MemoryApi();
    const [first, second] = texts.map((schema) => ({ schema }));
    api.register('s', first!);
    compare('the verdict', texts, { value: response.isCompatible }, () => api.isCompatible('s', second!));
    if (!response.isEqual) compare('another schema is found', texts, { error: 'no' }, () => api.lookup('s', second!));
  }
  expect(counts['a later version reads: equal']).toBeGreaterThan(0.7 * values);
});

test('Protobuf', options, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'naru-protobuf-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const pairs = dice(2 * count).map((one, i) => protobufSchemas(one, `p${i}v`));
  for (const [i, text] of pairs.flat().entries()) writeFileSync(join(folder, `${i}.proto`), text);
  const buf = join(import.meta.dirname, '../../../node_modules/.bin/buf');
  const argv = ['build', '--as-file-descriptor-set', '--exclude-source-info', '-o', 'all.binpb'];
  expect(await run(buf, argv, { cwd: folder, timeoutMs: options.timeout })).toMatchObject({ status: 0, stderr: '' });
  await ask({ kind: 'load', writer: join(folder, 'all.binpb') });
  for (const [i, texts] of pairs.entries()) {
    const files = { writer: `${2 * i}.proto`, reader: `${2 * i + 1}.proto` };
    const response = await ask<Response>({ kind: 'PROTOBUF', ...files, count: 2 * count });
    expectFound('PROTOBUF', texts[1]!, response.printed);
    const [writer, reader] = [await compile('PROTOBUF', texts[0]!), await compile('PROTOBUF', texts[1]!)];
    if (writer && reader) await exchange(texts, response, writer, reader.decode);
  }
  expect(counts['a later version reads: equal']).toBeGreaterThan(0.7 * values);
});

test("the built-in files have the definitions of Google's libraries", options, async () => {
  const names = [
    ...'Any Api Duration Empty Enum FieldMask Struct Type UInt64Value'.split(' ').map((name) => `protobuf.${name}`),
    ...'Color Date DateTime Decimal Expr Fraction Interval LatLng Money PhoneNumber PostalAddress Quaternion TimeOfDay'
      .split(' ')
      .map((name) => `type.${name}`),
  ];
  for (const name of names) {
    const response = await ask<Response>({ kind: 'builtIn', writer: `google.${name}`, count });
    const { schema } = new MemoryApi().register('s', { schemaType: 'PROTOBUF', schema: response.printed });
    const format = (await compile('PROTOBUF', String(schema)))!;
    await exchange(name, response, format, format.decode);
  }
  expect(counts['Naru writes: equal']).toBe(names.length * count);
});

test('JSON Schema', options, async () => {
  const items = jsonValues.map((value) => JSON.stringify(value));
  for (const schema of dice(count).map(jsonSchema)) {
    const verdicts = await ask<boolean[]>({ kind: 'JSON', writer: schema, items });
    compare(
      'registration',
      schema,
      { value: 'n1' },
      () => new MemoryApi().register('s', { schemaType: 'JSON', schema }).id,
    );
    const format = await compile('JSON', schema);
    for (const [i, text] of format ? items.entries() : []) {
      const expected = verdicts[i] ? { value: `s${text}` } : { error: 'invalid' };
      compare('writing', schema, expected, () => String(format!.encode(jsonValues[i])));
      compare('reading', schema, expected, () => JSON.stringify(format!.decode(Buffer.from(text))));
    }
  }
  for (const result of ['equal', 'both refuse']) expect(counts[`reading: ${result}`]).toBeGreaterThan(0.3 * values);
});
