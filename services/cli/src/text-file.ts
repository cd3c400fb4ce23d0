import { readFileSync } from 'node:fs';
import { decodeText } from '@naru/runtime/text';
import { CommandError } from './command.ts';

/** Reads a text file in UTF-8 or, with a byte-order mark, UTF-16. */
export function readTextFile(file: string): string {
  const bytes = readBytes(file);
  try {
    return decodeText(bytes);
  } catch (error) {
    throw new CommandError(`cannot read ${file}: ${(error as Error).message}`);
  }
}

export function readBytes(file: string): Uint8Array {
  try {
    return readFileSync(file);
  } catch (error) {
    throw new CommandError(`cannot read ${file}: ${(error as Error).message}`);
  }
}
