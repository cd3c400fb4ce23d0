import { InvalidQueryError } from './errors.ts';
import type { PageRequest, QueryOptions } from './options.ts';
import type { QueriedStore } from './queried-store.ts';

export type HttpQuery = PageRequest<unknown> & QueryOptions;

const keys = ['key', 'from', 'to'];
const numbers = ['timeFrom', 'timeTo', 'asOf', 'limit', 'partition'];
const flags = ['reverse', 'uncommitted', 'stale'];
const known = [...keys, 'keyFormat', ...numbers, ...flags, 'after'];

/** Parses the parameters of a URL. Rejects unknown ones, because a misspelled `key` would return the whole store. */
export function readParameters(parameters: URLSearchParams, store: QueriedStore<unknown, unknown>): HttpQuery {
  const query: Record<string, unknown> = { after: parameters.get('after') ?? undefined };
  for (const [name, text] of parameters) {
    if (parameters.getAll(name).length > 1) throw new InvalidQueryError(`${name} is specified more than once`);
    if (keys.includes(name)) query[name] = readKey(text, parameters.get('keyFormat') ?? 'text', store);
    else if (numbers.includes(name)) {
      if (!/^\d{1,16}$/.test(text)) throw new InvalidQueryError(`${name} must be a whole number, not ${text}`);
      query[name] = Number(text);
    } else if (flags.includes(name)) {
      if (!['', 'true', 'false'].includes(text)) throw new InvalidQueryError(`${name} must be true or false`);
      query[name] = text !== 'false';
    } else if (!known.includes(name) && name !== 'redirected')
      throw new InvalidQueryError(`unknown parameter ${name}. Valid parameters: ${known.join(', ')}`);
  }
  return query;
}

function readKey(text: string, format: string, store: QueriedStore<unknown, unknown>): unknown {
  try {
    if (format === 'json') return readJson(text);
    if (format === 'hex') {
      if (!/^([\da-f]{2})*$/i.test(text)) throw new SyntaxError('it is not hexadecimal');
      return store.keyOf(Buffer.from(text, 'hex'));
    }
    if (format === 'text') return takesText(store, text) ? text : readJson(text);
  } catch (cause) {
    throw new InvalidQueryError(`invalid key for the store ${store.name}: ${(cause as Error).message}`, { cause });
  }
  throw new InvalidQueryError(`keyFormat must be text, json or hex, not ${format}`);
}

function takesText(store: QueriedStore<unknown, unknown>, text: string): boolean {
  try {
    store.keyBytes(text);
    return true;
  } catch {
    return false;
  }
}

/** Preserves all digits of a long. */
function readJson(text: string): unknown {
  return /^-?\d{16,19}$/.test(text) && !Number.isSafeInteger(Number(text)) ? BigInt(text) : JSON.parse(text);
}
