// JavaScript has no compiler that finds a misspelled option, and an ignored option changes results.
import process from 'node:process';
import { closest } from '@naru/config';
import { type Duration, milliseconds } from './duration.ts';
import { TopologyError } from './errors.ts';

type Rule = readonly [wanted: string, isValid: (value: unknown) => boolean];

const ofType = (type: string): Rule => [`a ${type}`, (value) => typeof value === type];
const oneOf = (...values: readonly string[]): Rule => [
  values.map((value) => `'${value}'`).join(' or '),
  (value) => values.includes(value as string),
];
const serde: Rule = [
  'a serde, such as serdes.string()',
  (value) => ['serialize', 'deserialize'].some((method) => typeof Object(value)[method] === 'function'),
];
const list: Rule = ['an array', Array.isArray];
const limit: Rule = ['a number of at least 0', (value) => Number(value) >= 0];

/** An option has the same meaning in every operator that accepts it. */
const rules: Readonly<Record<string, Rule>> = {
  key: serde,
  value: serde,
  otherValue: serde,
  name: ofType('string'),
  store: ofType('string'),
  stores: list,
  parents: list,
  caching: ofType('boolean'),
  optimize: ofType('boolean'),
  requireNames: ofType('boolean'),
  logging: ['a boolean or the settings of a topic', (value) => ['boolean', 'object'].includes(typeof value)],
  timestamp: ofType('function'),
  partitioner: ofType('function'),
  otherPartitioner: ofType('function'),
  merge: ofType('function'),
  maxRecords: limit,
  maxBytes: limit,
  emit: oneOf('changes', 'window-closes'),
  whenFull: oneOf('emit', 'fail'),
  windows: ['the result of windows.join(…)', (value) => typeof Object(value).before === 'number'],
};

let isStrict = false;
/** A topology is often built many times, such as once for each test. */
const warned = new Set<string>();

/**
 * An invalid or misspelled option of an operator, a window, a store or the test driver always throws a `TopologyError`.
 * With `true`, so does a field that resembles no option, which otherwise causes a process warning with the code
 * `NARU_STREAMS_OPTION`. The mode applies to the whole thread, because windows and stores have no builder.
 */
export function setStrictOptions(strict: boolean): void {
  isStrict = strict;
}

/** A field that resembles no option may belong to an object that the application also uses for something else. */
function reportField(message: string): void {
  if (isStrict) throw new TopologyError(message);
  if (warned.has(message)) return;
  warned.add(message);
  process.emitWarning(message, { code: 'NARU_STREAMS_OPTION', detail: 'setStrictOptions(true) makes this an error.' });
}

/**
 * Returns the options. Throws a `TopologyError` if one is misspelled, invalid or missing.
 * `owner` names the call that has received them.
 */
export function checked<T>(
  owner: string,
  options: T,
  optional: readonly string[],
  required: readonly string[] = [],
): T {
  const known = [...required, ...optional];
  const given = options ?? {};
  if (typeof given !== 'object' || Array.isArray(given))
    throw new TopologyError(
      `The options of ${inSentence(owner)} must be an object. Its options are ${known.join(', ')}`,
    );
  for (const [name, value] of Object.entries(given)) {
    if (value === undefined) continue;
    if (!known.includes(name)) {
      const [meant, listed] = [meantBy(name, known), `Its options are ${known.join(', ')}`];
      if (meant !== undefined)
        throw new TopologyError(`${owner} has no option '${name}': did you mean '${meant}'? ${listed}`);
      reportField(`${owner} has no option '${name}'. ${listed}`);
      continue;
    }
    const [wanted, isValid] = rules[name] ?? [];
    if (value !== null && isValid?.(value) === false)
      throw new TopologyError(`The option '${name}' of ${inSentence(owner)} must be ${wanted}`);
  }
  const missing = required.find((name) => (given as Record<string, unknown>)[name] == null);
  if (missing !== undefined) throw new TopologyError(`${owner} needs the option '${missing}'`);
  return options;
}

/**
 * Returns an object of functions, or throws if one is missing. The object may have other members, such as `initial`.
 */
export function functionsOf<T>(owner: string, functions: T, required: readonly string[]): T {
  const missing = required.find((name) => typeof Object(functions)[name] !== 'function');
  if (missing !== undefined) throw new TopologyError(`${owner} needs an object with the function '${missing}'`);
  return functions;
}

/** Like `milliseconds`, with the name of the option in the error. */
export function durationOption(owner: string, name: string, duration: Duration): number {
  try {
    return milliseconds(duration);
  } catch (error) {
    throw new RangeError(`The option '${name}' of ${owner} is invalid: ${(error as Error).message}`);
  }
}

function inSentence(owner: string): string {
  return owner.replace(/^The /, 'the ');
}

/** Java's names often contain the name that is used here: `timestampExtractor`, `storeName`, `keySerde`. */
function meantBy(name: string, known: readonly string[]): string | undefined {
  const lower = name.toLowerCase();
  return (
    known.find((one) => lower.startsWith(one.toLowerCase())) ??
    closest(name, known) ??
    known.find((one) => lower.includes(one.toLowerCase()))
  );
}
