import { unescape as percentDecoded } from 'node:querystring';
import { inspect } from 'node:util';
import type { ClientLogger } from '@naru/client';

export const hidden = '[hidden]';

const secretName =
  /(password|passphrase|secret|token|authorization|jaas\.config|user\.info|(secret|api|access|keystore)\.key)$/i;
/** Passwords inside of a URL or a JAAS entry. */
const embeddedPasswords = /:\/\/[^/\s:@]*:([^/\s]+)@|(?:password|secret)=(?:"([^"]+)"|([^&;\s"]+))/gi;
/** A shorter secret is removed only where it is a whole word, because it would occur in most texts. */
const shortLength = 4;
/** Hiding a part of a path such as `connectors/postgres` would reveal that it is a password. */
const codeLocation = /((?<=\n {4}at (?:[\w .#<>]{1,200} \()?)(?:file:\/\/)?\/[^\s?]+\.[cm]?[jt]s:\d+:\d+)/;
const depthMax = 5;

/** Whether a key without a definition should be treated as a secret. */
export function looksSecret(key: string): boolean {
  return secretName.test(key);
}

/** The texts that must not appear in logs, traces and error messages. */
export class Secrets {
  readonly #values: Set<string>;
  #pattern: RegExp | undefined;

  constructor(inherited?: Secrets) {
    this.#values = new Set(inherited === undefined ? [] : inherited.#values);
  }

  /** Adds a secret, also in the forms in which URLs and JSON contain it. */
  add(value: string): void {
    const text = value.trim();
    if (text === '') return;
    const inUrl = encodeURIComponent(Buffer.from(text).toString());
    this.#values.add(text).add(inUrl).add(percentDecoded(text)).add(JSON.stringify(text).slice(1, -1));
    this.#pattern = undefined;
  }

  /** Adds what the name or the form of a setting reveals as secret. */
  addSetting(key: string, value: string): void {
    if (looksSecret(key)) this.add(value);
    for (const [, inUrl, quoted, plain] of value.matchAll(embeddedPasswords)) this.add(inUrl ?? quoted ?? plain ?? '');
  }

  redact(text: string): string {
    if (this.#values.size === 0) return text;
    this.#pattern ??= new RegExp(
      [...this.#values]
        .sort((a, b) => b.length - a.length)
        .map((value) => {
          const literal = value.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
          return value.length < shortLength ? `(?<!\\w)${literal}(?!\\w)` : literal;
        })
        .join('|'),
      'g',
    );
    return text.replace(this.#pattern, hidden);
  }

  /** Returns a copy without secrets and without other properties, whose stack includes the causes. */
  error(error: unknown): Error {
    const copy = new Error(this.redact(messageOf(error)));
    const parts = traceOf(error, 0).split(codeLocation);
    copy.stack = parts.map((part, index) => (index % 2 === 0 ? this.redact(part) : part)).join('');
    return copy;
  }

  /** Returns a logger that removes the secrets. Its fields can be sent to another thread. */
  logger(target: ClientLogger): ClientLogger {
    const at = (level: keyof ClientLogger) => (fields: object, message: string) =>
      target[level](this.#copy(fields, 0) as object, this.redact(String(message)));
    return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
  }

  #copy(value: unknown, depth: number): unknown {
    if (value instanceof Error) return this.error(value);
    if (value === null || ['number', 'bigint', 'boolean', 'undefined'].includes(typeof value)) return value;
    if (typeof value !== 'object' || value instanceof URL || value instanceof Date) return this.redact(String(value));
    if (depth === depthMax || ArrayBuffer.isView(value)) return '[omitted]';
    if (Array.isArray(value)) return value.map((item) => this.#copy(item, depth + 1));
    return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, this.#copy(item, depth + 1)]));
  }
}

export function messageOf(error: unknown): string {
  if (error instanceof Error) return String(error.message);
  // A plugin can throw anything, and `String` fails for an object without a prototype.
  return typeof error === 'object' && typeof error?.toString !== 'function' ? inspect(error) : String(error);
}

function traceOf(error: unknown, depth: number): string {
  if (!(error instanceof Error)) return messageOf(error);
  // The first line of `stack` has the name at the time of construction, which is before a subclass sets its own.
  const frames = error.stack?.match(/\n +at .*/g)?.join('') ?? '';
  const own = error.stack?.includes('\nCaused by: ') ? error.stack : `${error.name}: ${error.message}${frames}`;
  const cause = error.cause ?? (error instanceof AggregateError ? error.errors[0] : undefined);
  return cause === undefined || depth === depthMax ? own : `${own}\nCaused by: ${traceOf(cause, depth + 1)}`;
}
