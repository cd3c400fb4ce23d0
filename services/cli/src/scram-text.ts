import { readFileSync } from 'node:fs';
import { UsageError, wholeNumber } from './flags.ts';

/** The fields in the brackets of `SCRAM-SHA-256=[iterations=8192,password=pw]`. */
export interface ScramText {
  readonly name: string | undefined;
  readonly password: string;
  readonly iterations: number | undefined;
}

/**
 * Parses the value of a SCRAM setting. If the value has no password, the password is read from the first line of
 * standard input, because all users of the machine can read a command line.
 */
export function scramText(mechanism: string, text: string): ScramText {
  const form = `${mechanism} must be of the form ${mechanism}=[iterations=8192,password=…]`;
  // A password may contain commas. It extends to the next setting or to the end of the text.
  const fields = new Map<string, string>();
  for (const part of text.trim().split(/,(?=(?:name|iterations|password)=)/)) {
    const [, key, value] = /^\s*(name|iterations|password)=(.*)$/s.exec(part) ?? [];
    if (part.trim() === '') continue;
    if (key === undefined || value === undefined) throw new UsageError(form);
    fields.set(key, value);
  }
  const iterations = fields.get('iterations');
  const password = fields.get('password') ?? readFileSync(0, 'utf8').split(/\r?\n/, 1)[0] ?? '';
  if (password === '') throw new UsageError(form);
  return {
    name: fields.get('name'),
    password,
    iterations: iterations === undefined ? undefined : wholeNumber('iterations', iterations, 1),
  };
}
