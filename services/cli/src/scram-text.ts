import { readFileSync } from 'node:fs';
import { decodeText } from '@naru/runtime/text';
import { UsageError, wholeNumber } from './flags.ts';

/** The fields in the brackets of `SCRAM-SHA-256=[iterations=8192,password=pw]`. */
export interface ScramText {
  readonly name: string | undefined;
  readonly password: string;
  readonly iterations: number | undefined;
}

/**
 * Parses the value of a SCRAM setting of `kafka-configs.sh`. As in Kafka, quotes are part of the password. If the value
 * has no password, the password is read from the first line of standard input, because all users of the machine can
 * read a command line.
 */
export function scramText(mechanism: string, text: string): ScramText {
  const form = `${mechanism} must be of the form ${mechanism}=[iterations=8192,password=…]`;
  return credentialOf(fieldsIn(text, ['name', 'iterations', 'password'], form), form);
}

/** A user of `--add-scram`. With `saltedPassword`, the password is empty. */
export interface AddedUser extends ScramText {
  readonly name: string;
  readonly mechanism: string;
  readonly salt?: Uint8Array;
  readonly saltedPassword?: Uint8Array;
}

/** Parses `SCRAM-SHA-256=[name="alice",password="pw"]`. As in `kafka-storage.sh`, a value may be in double quotes. */
export function addedUser(text: string): AddedUser {
  const form = '--add-scram must be SCRAM-SHA-256=[name=alice,password=…]';
  const [, mechanism, inner = ''] = /^([^=]+)=\[(.*)\]$/s.exec(text.trim()) ?? [];
  const fields = fieldsIn(inner, ['name', 'iterations', 'password', 'salt', 'saltedpassword'], form);
  for (const [key, value] of fields) fields.set(key, value.replace(/^"(.*)"$/s, '$1'));
  const name = fields.get('name');
  if (mechanism === undefined || name === undefined) throw new UsageError(form);
  const [salt, saltedPassword] = ['salt', 'saltedpassword'].map((key) => base64Of(key, fields.get(key)));
  const user = { name, mechanism, ...(salt && { salt }) };
  if (saltedPassword === undefined || fields.has('password')) return { ...credentialOf(fields, form), ...user };
  if (salt === undefined) throw new UsageError('--add-scram: saltedpassword needs salt');
  return { ...user, password: '', saltedPassword, iterations: iterationsOf(fields) };
}

/** A password may contain commas. It extends to the next field or to the end of the text. */
function fieldsIn(text: string, keys: readonly string[], form: string): Map<string, string> {
  const key = `\\s*(?:${keys.join('|')})=`;
  const fields = new Map<string, string>();
  for (const part of text.trim().split(new RegExp(`,(?=${key})`))) {
    if (part.trim() === '') continue;
    if (!new RegExp(`^${key}`).test(part)) throw new UsageError(form);
    const equals = part.indexOf('=');
    fields.set(part.slice(0, equals).trim(), part.slice(equals + 1));
  }
  return fields;
}

function credentialOf(fields: ReadonlyMap<string, string>, form: string): ScramText {
  const password = fields.get('password') ?? decodeText(readFileSync(0)).split(/\r?\n/, 1)[0] ?? '';
  if (password === '') throw new UsageError(form);
  return { name: fields.get('name'), password, iterations: iterationsOf(fields) };
}

function iterationsOf(fields: ReadonlyMap<string, string>): number | undefined {
  const text = fields.get('iterations');
  return text === undefined ? undefined : wholeNumber('iterations', text, 1);
}

function base64Of(key: string, text: string | undefined): Uint8Array | undefined {
  if (text === undefined) return undefined;
  if (/^[A-Za-z0-9+/]+={0,2}$/.test(text)) return Buffer.from(text, 'base64');
  throw new UsageError(`--add-scram: ${key} must be in Base64`);
}
