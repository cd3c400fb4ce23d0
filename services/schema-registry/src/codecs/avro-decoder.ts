import { labelOf, matchBranches, matchFields } from '../formats/avro-resolution.ts';
import {
  type AvroEnum,
  type AvroField,
  type AvroRecord,
  type AvroType,
  branchesOf,
  type Primitive,
} from '../formats/avro-schema.ts';
import { Input } from './avro-binary.ts';
import { encodedDefault } from './avro-encoder.ts';
import { isWrapped } from './avro-unions.ts';
import { unitConversion } from './avro-units.ts';
import type { FormatOptions } from './format.ts';

type Read = (input: Input) => unknown;

/**
 * Returns a function that decodes the payloads of `writer` as values of `reader`. As in Java, a branch or a symbol that
 * the reader lacks fails only the payloads that have it.
 */
export function decoderOf(reader: AvroType, writer: AvroType, options: FormatOptions): (payload: Buffer) => unknown {
  const read = new Readers(options).of(reader, writer, 'the value');
  return (payload) => {
    const input = new Input(payload, options);
    const value = read(input);
    if (input.position < payload.length) throw new Error(`${payload.length - input.position} bytes follow the value`);
    return value;
  };
}

function fail(problem: string): never {
  throw new Error(problem);
}

const primitives: Readonly<Record<Primitive, Read>> = {
  null: () => null,
  boolean: (input) => input.boolean(),
  int: (input) => input.int(),
  long: (input) => input.long(),
  float: (input) => input.float(),
  double: (input) => input.double(),
  bytes: (input) => input.fixed(input.int()),
  string: (input) => input.string(),
};

class Readers {
  readonly #options: FormatOptions;
  readonly #known = new Map<AvroType, Map<AvroType, Read>>();

  constructor(options: FormatOptions) {
    this.#options = options;
  }

  of(reader: AvroType, writer: AvroType, place: string): Read {
    const wraps = isWrapped(reader, this.#options);
    const reads = matchBranches(reader, writer).map((target, index): Read => {
      const source = branchesOf(writer)[index]!;
      if (!target)
        return () => fail(`${place} was written as ${labelOf(source)}, but the given schema reads ${labelOf(reader)}`);
      const known = this.#known.get(target) ?? new Map<AvroType, Read>();
      const read = known.get(source) ?? this.#converting(target, source, place);
      this.#known.set(target, known.set(source, read));
      return wraps && target.kind !== 'null'
        ? lazy(() => generate(`return { ${keyOf(target.name)}: reads[0](input) };`, [read]))
        : read;
    });
    if (writer.kind !== 'union') return reads[0]!;
    return (input) => (reads[input.int()] ?? fail(`${place} has an invalid index of a branch`))(input);
  }

  #converting(reader: AvroType, writer: AvroType, place: string): Read {
    const read = this.#create(reader, writer, place);
    const convert = unitConversion(reader, writer, place, this.#options);
    return convert ? (input) => convert(read(input)) : read;
  }

  /** The two types match, so they differ in kind only if the value is promoted. */
  #create(reader: AvroType, writer: AvroType, place: string): Read {
    const isInteger = writer.kind === 'int' || writer.kind === 'long';
    switch (reader.kind) {
      case 'record':
        return lazy(() => this.#record(reader, writer as AvroRecord));
      case 'enum':
        return enumReader(reader, writer as AvroEnum);
      case 'array':
      case 'map': {
        const read = this.of(reader.element, (writer as typeof reader).element, `an item of ${place}`);
        return reader.kind === 'array' ? arrayReader(read) : mapReader(read);
      }
      case 'fixed':
        if (reader.size === (writer as typeof reader).size) return (input) => input.fixed(reader.size);
        return () => fail(`${reader.name} has another size in the given schema`);
      case 'long':
        return this.#options.longs === 'bigint' ? (input) => BigInt(input.long()) : primitives.long;
      case 'float':
        return isInteger ? (input) => nearestFloat(input.long()) : primitives.float;
      case 'double':
        return isInteger ? (input) => Number(input.long()) : primitives[writer.kind as Primitive];
      default:
        return primitives[reader.kind as Primitive];
    }
  }

  #record(reader: AvroRecord, writer: AvroRecord): Read {
    const targets = new Map<AvroField | undefined, number[]>();
    const reads = matchFields(reader, writer).map((source, index) => {
      const field = reader.fields[index]!;
      const place = `the field ${reader.name}.${field.name}`;
      if (source === undefined) return this.#default(field, place);
      targets.set(source, [...(targets.get(source) ?? []), index]);
      return this.of(field.type, source.type, place);
    });
    const steps = writer.fields.map((source) => {
      // A field that the reader omits is decoded too, because its size is not known.
      const indexes = targets.get(source) ?? [
        reads.push(this.of(source.type, source.type, `the field ${source.name}`)) - 1,
      ];
      const calls = indexes.map((index) => `const v${index} = reads[${index}](input);`);
      return calls.length === 1 ? calls[0] : `start = input.position; ${calls.join('input.position = start;')}`;
    });
    const written = new Set([...targets.values()].flat());
    const members = reader.fields.map(({ name }, i) => `${keyOf(name)}: ${written.has(i) ? `v${i}` : `reads[${i}]()`}`);
    return generate(`let start; input.take(${reads.length}); ${steps.join('')} return { ${members} };`, reads);
  }

  /** The default is decoded for each record, so that records share no objects. */
  #default(field: AvroField, place: string): Read {
    const bytes = encodedDefault(field);
    if (bytes === undefined)
      return () => fail(`${place} was not written, and has no valid default in the given schema`);
    const read = this.of(field.type, field.type, place);
    return () => read(new Input(bytes));
  }
}

/** Compiles at the first use, because a record may contain itself, and most branches of a large schema never occur. */
function lazy(compile: () => Read): Read {
  let read: Read | undefined;
  return (input) => {
    read ??= compile();
    return read(input);
  };
}

/** An object literal is several times as fast as adding properties. Text from a schema must pass through `keyOf`. */
function generate(body: string, reads: readonly Read[]): Read {
  return new Function('reads', `return (input) => { ${body} };`)(reads);
}

function keyOf(name: string): string {
  return name === '__proto__' ? '["__proto__"]' : JSON.stringify(name);
}

function enumReader(reader: AvroEnum, writer: AvroEnum): Read {
  const known = new Set(reader.symbols);
  const symbols = writer.symbols.map((symbol) => (known.has(symbol) ? symbol : reader.default));
  return (input) => {
    const index = input.int();
    return symbols[index] ?? fail(`the enum ${reader.name} has no symbol ${writer.symbols[index] ?? index}`);
  };
}

function arrayReader(read: Read): Read {
  return (input) => {
    const items: unknown[] = [];
    for (let left = input.block(); left > 0; left = left - 1 || input.block()) items.push(read(input));
    return items;
  };
}

function mapReader(read: Read): Read {
  return (input) => {
    const entries: [string, unknown][] = [];
    for (let left = input.block(); left > 0; left = left - 1 || input.block())
      entries.push([input.string(), read(input)]);
    return Object.fromEntries(entries);
  };
}

/** Converting to a double first would round twice. Instead, the bits that a double lacks are reduced to one. */
function nearestFloat(value: number | bigint): number {
  if (typeof value === 'number' || (value & 0xfffn) === 0n) return Math.fround(Number(value));
  return Math.fround(Number((value & ~0xfffn) | 0x800n));
}
