import type { Dice } from './dice.ts';

const texts = [
  '',
  'a',
  'ab',
  'AB',
  'aab',
  'a b',
  'ab\n',
  'a\nb',
  'a-b',
  'a.b',
  'Seoul',
  '서울',
  'É',
  'é',
  '😀',
  'p{L}',
  '12',
  ']',
];
const numbers = [0, 1, -3, 7, 0.3, 19.99, 0.075, 1.1, 1e-7, 4.35, 123456789012.34];
const structures = [[], [1, 'a'], [1, 1], ['ab'], {}, { a: 'ab' }, { a: 19.99, b: null }, { A: 1 }, { a: { a: 1 } }];
export const jsonValues: readonly unknown[] = [
  null,
  true,
  ...texts,
  ...numbers,
  ...structures,
  [{ valueOf: 1 }, { valueOf: 1 }],
  { constructor: {} },
];

const atoms =
  String.raw`a b B é . \. \- \d \w \W \s \S \h \R \p{L} \pL \P{L} \p{Lu} \p{Alpha} \p{Punct} \p{IsHangul} [a-z]
  [^a] [\w-.] [a-z&&[^b]] [a[0-9]] []a] [^\s] \Q.\E \x{1F600} \uD83D\uDE00 \x61 \0141 [가-힣] ] }`.split(/\s+/);

function pattern(dice: Dice, depth = 0): string {
  const parts = dice.some(atoms, 2).map((atom) => {
    const opening = depth < 1 && dice.chance(0.25) && dice.pick(['(', '(?:', '(?>', '(?i:', '(?-i:']);
    // Groups are never empty, because the two engines end the repetition of an empty match in different ways.
    const count = dice.pick(['', '', '+', '++', '+?', '{1,2}', ...(depth > 0 ? [] : ['*', '?', '*+'])]);
    return (opening ? `${opening}${pattern(dice, depth + 1)}|${atom})` : atom) + count;
  });
  if (depth > 0) return parts.join('');
  const flags = dice.pick(['', '', '', '(?i)', '(?iu)', '(?s)', '(?m)', '(?x) ', '(?U)']);
  return flags + dice.pick(['', '^', '^', '\\A']) + parts.join('') + dice.pick(['', '$', '$', '\\z', '\\Z']);
}

function schema(dice: Dice, depth: number, mayRefer: boolean): object {
  const part = (): object => schema(dice, depth + 1, mayRefer);
  const leaves = [
    () => ({ type: dice.pick(['string', 'number', 'integer', 'object', 'array', ['string', 'null']]) }),
    () => ({ pattern: pattern(dice) }),
    () => ({ multipleOf: dice.pick([0.01, 0.1, 0.025, 3, 1e-8]) }),
    () => ({ [dice.pick(['minimum', 'exclusiveMaximum', 'maxLength', 'minItems', 'maxProperties'])]: 1 }),
    () => ({ enum: [...dice.some(jsonValues, 9), 'a', 'a'] }),
    () => dice.pick([{ required: ['a', 'a'] }, { uniqueItems: true }, { dependencies: { a: ['b'] } }]),
    () => dice.pick([{ examples: 'x' }, { allOf: [{ nullable: true }] }, { nullable: false }, { $async: true }]),
    () => (mayRefer ? { $ref: '#/definitions/e' } : {}),
  ];
  const branches = [
    () => ({ [dice.pick(['allOf', 'anyOf', 'oneOf', 'items'])]: [part(), part()] }),
    () => ({ [dice.pick(['not', 'items', 'contains', 'additionalProperties', 'propertyNames'])]: part() }),
    () => dice.pick([{ properties: { a: part() } }, { patternProperties: { [pattern(dice)]: part() } }]),
  ];
  return Object.assign(
    {},
    ...dice.some<() => object>(depth > 1 ? leaves : [...leaves, ...branches], 3).map((one) => one()),
  );
}

/** Returns a schema of draft 7. */
export function jsonSchema(dice: Dice): string {
  if (dice.chance(0.4)) return JSON.stringify({ pattern: pattern(dice) });
  return JSON.stringify({ ...schema(dice, 0, true), definitions: { e: schema(dice, 1, false) } });
}
