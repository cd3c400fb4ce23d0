import { type Dice, fieldNames } from './dice.ts';

/** The types in one group can read each other's values. */
const scalars = [
  ['int32', 'uint32', 'int64', 'uint64', 'bool'],
  ['sint32', 'sint64'],
  ['fixed32', 'sfixed32'],
  ['fixed64', 'sfixed64'],
  ['string', 'bytes'],
  ['float'],
  ['double'],
];
const others = ['E', 'M', 'Inner', 'Other', 'Other.Inner', 'google.protobuf.Timestamp', 'google.protobuf.Value'];
const keys = scalars.flat().filter((type) => !/bytes|float|double/.test(type));
const headers = { proto2: 'syntax = "proto2";', proto3: 'syntax = "proto3";', edition: 'edition = "2023";' };
const labels = {
  proto2: ['optional', 'optional', 'repeated'],
  proto3: ['', '', 'optional', 'repeated'],
  edition: ['', '', 'repeated'],
};
type Syntax = keyof typeof headers;

/** Returns a file and a later version of it. Their packages are `name` followed by 0 and 1. */
export function protobufSchemas(dice: Dice, name: string): string[] {
  const syntax = dice.pick(['proto2', 'proto3', 'proto3', 'edition'] as const);
  const [main, inner, other] = [8, 3, 3].map((max) => bodies(dice, syntax, max));
  // In proto2, a map's entry with an unknown value is dropped by generated classes, but not by dynamic messages.
  const omitted = syntax !== 'proto2' && dice.chance(0.5);
  // Nested messages precede the maps. Otherwise, the text and the descriptor would give them different indexes.
  return [0, 1].map(
    (version) => `${headers[syntax]} package ${name}${version};
      import "google/protobuf/timestamp.proto"; import "google/protobuf/struct.proto";
      message M { message Inner { ${inner![version]} } ${main![version]} } // A comment = 1;
      enum E { ZERO = 0; valueOf = 1; NEGATIVE = -1; ${version && omitted ? '' : 'LARGE = 2147483647;'} }
      message Other { message Inner { repeated sint64 n = 1; } ${other![version]} }`,
  );
}

function bodies(dice: Dice, syntax: Syntax, max: number): string[] {
  const numbers = dice.shuffled([1, 2, 3, 15, 16, 2047, 2048, 2 ** 28, 2 ** 29 - 1]);
  const fields = dice.some(fieldNames, max).map((name, index) => {
    const isScalar = dice.chance(0.7);
    const group = isScalar ? dice.pick(scalars) : [dice.pick(others)];
    const [label, key, first] = [dice.pick([...labels[syntax], 'map', 'oneof']), dice.pick(keys), dice.pick(group)];
    const missingIn = label === 'oneof' ? undefined : dice.nextInt(10);
    const versions = [first, dice.chance(0.3) ? dice.pick(group) : first].map((type, version) => {
      const head = label === 'map' ? `map<${key}, ${type}>` : `${label.replace('oneof', '')} ${type}`;
      const option = isScalar && dice.chance(0.4) ? optionOf(dice, syntax, label, type) : undefined;
      return version === missingIn ? '' : `${head} ${name} = ${numbers[index]}${option ? ` [${option}]` : ''};`;
    });
    return { isMember: label === 'oneof', versions };
  });
  return [0, 1].map((version) => {
    const [members, rest] = [true, false].map((flag) =>
      fields.filter(({ isMember }) => isMember === flag).map(({ versions }) => versions[version]),
    );
    return dice.shuffled([members!.length > 0 ? `oneof choice { ${members!.join(' ')} }` : '', ...rest!]).join(' ');
  });
}

function optionOf(dice: Dice, syntax: Syntax, label: string, type: string): string {
  const isText = type === 'string' || type === 'bytes';
  if (label === 'repeated' && !isText) {
    return syntax === 'edition' ? 'features.repeated_field_encoding = EXPANDED' : `packed = ${dice.chance(0.5)}`;
  }
  if (syntax === 'edition' && label === '') return 'features.field_presence = IMPLICIT';
  if (syntax !== 'proto2' || label !== 'optional' || type === 'bool') return 'deprecated = true';
  if (isText) return `default = ${dice.pick(['"\\001\\""', '"é"', '"\\303\\251"', "'a' 'b'"])}`;
  return `default = ${dice.pick(/float|double/.test(type) ? ['-inf', '1.50', '1e10'] : ['0x10', '7'])}`;
}
