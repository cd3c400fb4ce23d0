import { type Dice, fieldNames } from './dice.ts';

/** A type in two versions. */
interface Evolution {
  readonly writer: unknown;
  readonly reader: unknown;
  /** A valid default of the reader's type. A string that begins with # is printed as a number. */
  readonly sample: unknown;
}

const samples: Readonly<Record<string, readonly unknown[]>> = {
  null: [null],
  boolean: [true, false],
  int: [0, -2147483648, 2147483647],
  long: [1, '#9007199254740993', '#-9223372036854775808', '#9223372036854775807', -5e15],
  float: [0.1, '#1.50', 16777217, '#-0.0'],
  double: ['#0.00', '#1e3', '#1E-7', 5, '#-0.0', '#12345678.90'],
  string: ['', '5', '서울 /* " // 😀'],
  bytes: ['', '\xff\0\x80', '€'],
};
const primitives = Object.keys(samples);
const kinds = [...primitives, 'enum', 'fixed', 'array', 'map', 'record'];
const promotions: Readonly<Record<string, readonly string[]>> = {
  int: ['long', 'float', 'double'],
  long: ['float', 'double'],
  float: ['double'],
  string: ['bytes'],
  bytes: ['string'],
};

/** Returns a schema and a later version of it, which is usually compatible. */
export function avroSchemas(dice: Dice): [writer: string, reader: string] {
  const { writer, reader } = new Generator(dice).type(
    dice.chance(0.7) ? 'record' : dice.pick(['union', 'union', 'long', 'array']),
    0,
    true,
  );
  const print = (schema: unknown): string =>
    (dice.chance(0.05) ? '/* a "comment */ // another\n' : '') + JSON.stringify(schema).replace(/"#([^"]*)"/g, '$1');
  return [print(writer), print(reader)];
}

class Generator {
  readonly #dice: Dice;
  #names = 0;

  constructor(dice: Dice) {
    this.#dice = dice;
  }

  /** `isFree` says that the type is not a branch, so a change of its kind or namespace cannot collide with another. */
  type(kind: string, depth: number, isFree: boolean): Evolution {
    const dice = this.#dice;
    if (kind === 'union') return this.#union(depth);
    if (kind === 'record') return this.#record(depth, isFree);
    if (kind === 'array' || kind === 'map') {
      const { writer, reader, sample } = this.#any(depth + 1);
      const of = (element: unknown): object => ({ type: kind, [kind === 'map' ? 'values' : 'items']: element });
      return { writer: of(writer), reader: of(reader), sample: kind === 'map' ? { k: sample } : [sample, sample] };
    }
    if (kind === 'fixed') {
      const [[old, next], size] = [this.#name(false), dice.nextInt(4)];
      return { writer: { type: kind, size, ...old }, reader: { size, type: kind, ...next }, sample: 'é'.repeat(size) };
    }
    if (kind === 'enum') {
      const [[old, next], written] = [this.#name(isFree), dice.some(fieldNames, 3)];
      const symbols = dice.shuffled([...written.slice(dice.chance(0.3) ? 1 : 0), 'NEW']);
      const reader = { type: kind, ...next, symbols, default: dice.chance(0.7) ? 'NEW' : undefined };
      return { writer: { type: kind, ...old, symbols: written }, reader, sample: symbols[0] };
    }
    const next = isFree ? dice.pick(dice.chance(0.03) ? primitives : [kind, ...(promotions[kind] ?? [])]) : kind;
    const spelled = (type: string): unknown =>
      dice.chance(0.8) ? type : dice.pick([{ type }, { type, doc: 'd' }, { z: '#1.10', type, a: [1] }]);
    return { writer: spelled(kind), reader: spelled(next), sample: dice.pick(samples[next]!) };
  }

  #any(depth: number): Evolution {
    return this.type(this.#dice.pick(depth > 2 ? primitives : [...kinds, 'union', 'union', 'union']), depth, true);
  }

  #name(mayMove: boolean): { name: string; aliases?: string[] }[] {
    const name = `${this.#dice.pick(['v1', 'v1.inner'])}.T${this.#names++}`;
    if (this.#dice.chance(0.15))
      return [{ name }, { name: `${name}x`, aliases: [this.#dice.pick([name, name.split('.').at(-1)!])] }];
    return [{ name }, { name: mayMove && this.#dice.chance(0.15) ? name.replace('v1', 'v2') : name }];
  }

  #union(depth: number): Evolution {
    const dice = this.#dice;
    const branches = dice.some([...kinds, 'record', 'enum'], 7).map((kind) => this.type(kind, depth + 1, false));
    const written = dice.some(branches, 7).map(({ writer }) => writer);
    // Java reads a record whose branch is gone as any other record that fits, which the registry does not permit.
    const read = branches.filter(({ reader }, index) => index === 0 || Object(reader).fields || dice.chance(0.93));
    const reader = read.map((one) => one.reader);
    const simplified = (types: unknown[]): unknown => (types.length === 1 && dice.chance(0.5) ? types[0] : types);
    return { writer: simplified(written), reader: simplified(reader), sample: read[0]!.sample };
  }

  #record(depth: number, isFree: boolean): Evolution {
    const dice = this.#dice;
    const [old, next] = this.#name(isFree);
    const [written, read, sample]: [object[], object[], Record<string, unknown>] = [[], [], {}];
    // Java overlooks the aliases of fields if the record has moved to another namespace.
    const changes = ['keep', 'keep', 'keep', 'add', 'remove', next!.name.startsWith('v2') ? 'keep' : 'rename'];
    for (const name of dice.some(fieldNames, 5)) {
      const [type, change] = [this.#any(depth + 1), dice.pick(changes)];
      if (change !== 'add') written.push({ name, type: type.writer });
      if (change === 'remove') continue;
      const names = change === 'rename' ? { name: `${name}2`, aliases: [name] } : { name };
      const hasDefault = dice.chance(change === 'add' ? 0.95 : 0.2);
      const isQuoted = type.reader === 'double' && dice.chance(0.4);
      const fallback = isQuoted ? dice.pick(['NaN', '-Infinity', '1.50']) : type.sample;
      read.push({ ...names, type: type.reader, default: hasDefault ? fallback : undefined });
      if (!hasDefault || dice.chance(0.5)) sample[names.name] = type.sample;
      if (change === 'rename' && dice.chance(0.2)) read.push({ name, type: ['string', 'null'], default: null });
      if (
        change === 'keep' &&
        depth === 0 &&
        Object(type.writer).name &&
        Object(type.reader).name &&
        dice.chance(0.5)
      ) {
        written.push({ name: `${name}Again`, type: { type: Object(type.writer).name } });
        read.push({ name: `${name}Again`, type: Object(type.reader).name });
      }
    }
    if (dice.chance(0.15)) {
      written.push({ name: 'next', type: ['null', old!.name] });
      read.push({ name: 'next', type: ['null', next!.name], default: null, order: 'IGNORE' });
    }
    const [writer, reader] = [
      { type: 'record', ...old, fields: written },
      { fields: dice.shuffled(read), type: 'record', ...next },
    ];
    return { writer, reader, sample };
  }
}
