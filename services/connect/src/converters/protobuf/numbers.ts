// Readers of Protobuf identify a field by its number. A field therefore keeps the number that it has in the earlier
// versions of its subject, and a number is never given to another field.
import type { ProtobufFormat } from '@naru/schema-registry/codecs';
import { logical } from '../../data/types.ts';
import { parametersOf } from './well-known.ts';

export type Message = ProtobufFormat['type'];
type EarlierField = Message['fieldsArray'][number];

export interface UnnumberedField {
  readonly name: string;
  readonly formerNames: readonly string[];
  /** The type as the file spells it. */
  readonly type: string;
  readonly isRepeated: boolean;
  /** The name of the logical type. */
  readonly logicalName: string | undefined;
  /** The number of a field that was read from Protobuf, and otherwise `NaN`. */
  readonly tag: number;
}

/** Protobuf keeps these numbers for itself. */
const isForbidden = (number: number): boolean => number >= 19_000 && number < 20_000;

/** Returns the number of each field of a message. `versions` are its earlier definitions, from the newest. */
export function numbersOf(fields: readonly UnnumberedField[], versions: readonly Message[]): number[] {
  const numbers = fields.map(() => Number.NaN);
  const taken = new Set<number>();
  const assign = (choose: (field: UnnumberedField) => number | undefined): void => {
    for (const [index, field] of fields.entries()) {
      const number = Number.isNaN(numbers[index]) ? (choose(field) ?? Number.NaN) : Number.NaN;
      if (Number.isNaN(number) || taken.has(number)) continue;
      numbers[index] = number;
      taken.add(number);
    }
  };
  // Other converters count positions, so a number may have had several fields. It belongs to the last of them.
  const owners = new Map<number, EarlierField>();
  const byName = new Map<string, EarlierField[]>();
  for (const one of versions.flatMap(({ fieldsArray }) => fieldsArray)) {
    if (owners.has(one.id)) continue;
    owners.set(one.id, one);
    byName.set(one.name, [...(byName.get(one.name) ?? []), one]);
  }
  const inherited = (field: UnnumberedField, names: readonly string[]): number | undefined =>
    names.flatMap((name) => byName.get(name) ?? []).find((one) => !taken.has(one.id) && isReadableAs(field, one))?.id;
  const isUsed = (number: number): boolean =>
    taken.has(number) || owners.has(number) || isForbidden(number) || versions.some((one) => one.isReservedId(number));
  let last = 0;
  assign((field) => field.tag);
  // A renamed field comes first, because a new field may have taken its name.
  assign((field) => (field.formerNames.length > 0 ? inherited(field, [field.name, ...field.formerNames]) : undefined));
  assign((field) => inherited(field, [field.name]));
  assign(() => {
    // The limit ends the search in a message that reserves all further numbers.
    do last++;
    while (isUsed(last) && last < 2 ** 20);
    return last;
  });
  return numbers;
}

/** Whether a reader of the earlier field receives the right value. */
function isReadableAs(field: UnnumberedField, earlier: EarlierField): boolean {
  const [unit, earlierUnit] = [field.logicalName, parametersOf(earlier)['connect.name']].map((name) => {
    const { unit, kind } = Object.values(logical).find((one) => one.name === name) ?? {};
    return unit && `${unit} since ${kind === 'time' || kind === 'duration' ? 'midnight' : 1970}`;
  });
  // Release 0.3 and Confluent's converter register no logical names, so a missing unit is no difference.
  if (unit && earlierUnit && unit !== earlierUnit) return false;
  return field.isRepeated === earlier.repeated && !earlier.map && encodingOf(field.type) === encodingOf(earlier.type);
}

function encodingOf(type: string): string {
  if (/^(u?int(32|64)|bool)$/.test(type)) return 'int64';
  return type === 'string' ? 'bytes' : type.slice(type.lastIndexOf('.') + 1);
}
