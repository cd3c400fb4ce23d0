import { type Message, numbersOf, type UnnumberedField } from './numbers.ts';

export interface FieldLine extends UnnumberedField {
  readonly label: string;
  readonly annotation: string;
}

export interface Block {
  readonly keyword: 'message' | 'oneof' | 'enum';
  readonly name: string;
  readonly body: readonly Declaration[];
}

export type Declaration = string | FieldLine | Block;

/** The earlier versions of a message, from the newest. */
export interface History {
  readonly versions: readonly Message[];
  /** Is called for a field that the newest version has under another number. */
  readonly onRenumbered?: ((fullName: string) => void) | undefined;
}

const isBlock = (one: Declaration): one is Block => typeof one !== 'string' && 'keyword' in one;
const nestedIn = ({ nestedArray }: Message): Message[] => nestedArray.filter((one): one is Message => 'fields' in one);

function fieldsIn(one: Declaration): FieldLine[] {
  if (isBlock(one)) return one.keyword === 'oneof' ? one.body.flatMap(fieldsIn) : [];
  return typeof one === 'string' ? [] : [one];
}

/** Numbers the fields of a message, and returns its lines. */
export function printMessage(message: Block, { versions, onRenumbered }: History): string[] {
  const fields = message.body.flatMap(fieldsIn);
  const numbers = new Map(numbersOf(fields, versions).map((number, index) => [fields[index]!, number]));
  for (const [{ name }, number] of numbers) {
    const earlier = versions[0]?.fields[name];
    if (earlier?.id !== undefined && earlier.id !== number) onRenumbered?.(earlier.fullName.slice(1));
  }
  const nested = versions.flatMap(nestedIn);
  // A registry refuses a version that lacks a message, even if no field uses that message any more.
  const names = new Set([...fields, ...message.body.filter(isBlock)].map(({ name }) => name));
  const unused = [...new Set(nested.map(({ name }) => name))].filter((name) => !names.has(name)).sort();
  const printBlock = ({ keyword, name, body }: Block): string[] => [
    `${keyword} ${name} {`,
    ...body.flatMap(print).map((line) => `  ${line}`),
    '}',
  ];
  const print = (one: Declaration): string | string[] => {
    if (typeof one === 'string') return one;
    if (!isBlock(one)) return `${one.label}${one.type} ${one.name} = ${numbers.get(one)}${one.annotation};`;
    if (one.keyword !== 'message') return printBlock(one);
    return printMessage(one, { versions: nested.filter(({ name }) => name === one.name), onRenumbered });
  };
  const empty = unused.map((name): Block => ({ keyword: 'message', name, body: [] }));
  return printBlock({ ...message, body: [...message.body, ...empty] });
}
