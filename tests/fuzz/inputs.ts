import { appendFileSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import type { FuzzTarget } from './target.ts';

const directory = import.meta.dirname;

/** Longer findings are not kept in the repository. */
const lineBytesMax = 4_096;
/** Marks a compressed input. The inputs that make a decoder slow are long, but repetitive. */
const deflated = 'deflated:';
/** The repository keeps only a few short non-failing inputs for each target. */
const plainInputs = { bytesMax: 256, countMax: 30 } as const;

export const targetNames: readonly string[] = readdirSync(join(directory, 'targets'))
  .filter((file) => file.endsWith('.ts'))
  .map((file) => file.replace(/\.ts$/, ''))
  .sort();

export async function loadTarget(name: string): Promise<FuzzTarget> {
  const module = (await import(`./targets/${name}.ts`)) as { readonly target: FuzzTarget };
  return module.target;
}

/** An input that is tried by every run and by `npm test`. */
export interface KeptInput {
  readonly input: Buffer;
  /** The fault that the input exposed before it was fixed. Empty if the input only increases coverage. */
  readonly fault: string;
}

/** Reads `inputs/NAME.txt`, which has one base64 input per line, optionally followed by a fault. */
export function keptInputs(name: string): readonly KeptInput[] {
  const path = pathOf(name);
  if (!existsSync(path)) return [];
  const lines = readFileSync(path, 'utf8').split('\n');
  return lines
    .filter((line) => line !== '')
    .map((line) => {
      const [bytes = '', ...fault] = line.split(' ');
      const stored = Buffer.from(bytes.replace(deflated, ''), 'base64');
      return { input: bytes.startsWith(deflated) ? inflateRawSync(stored) : stored, fault: fault.join(' ') };
    });
}

export function keepFinding(name: string, input: Buffer, fault: string): boolean {
  const line = lineOf({ input, fault: fault.split('\n', 1)[0] as string });
  if (line.length > lineBytesMax) return false;
  if (!keptInputs(name).some((kept) => kept.input.equals(input))) appendFileSync(pathOf(name), line);
  return true;
}

/** Replaces the stored non-failing inputs. */
export function keepInputs(name: string, inputs: readonly Buffer[]): void {
  const faulty = keptInputs(name).filter(({ fault }) => fault !== '');
  const plain = inputs
    .filter(
      (input) =>
        input.length > 0 && input.length <= plainInputs.bytesMax && !faulty.some((kept) => kept.input.equals(input)),
    )
    .slice(0, plainInputs.countMax)
    .map((input) => ({ input, fault: '' }));
  writeFileSync(pathOf(name), [...plain, ...faulty].map(lineOf).join(''));
}

function lineOf({ input, fault }: KeptInput): string {
  const text =
    input.length > plainInputs.bytesMax
      ? deflated + deflateRawSync(input).toString('base64')
      : input.toString('base64');
  return `${`${text} ${fault}`.trimEnd()}\n`;
}

function pathOf(name: string): string {
  return join(directory, 'inputs', `${name}.txt`);
}
