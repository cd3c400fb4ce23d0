import { ConfigError, joinProblems, ProblemCollector } from './config-error.ts';
import type { ConfigInput, ConfigValues, Setting, Settings } from './definition.ts';
import { closest } from './suggestion.ts';
import { parseSetting, remarkOnItems } from './values.ts';

/** The result of `check`. */
export interface CheckedConfig<T extends Settings> {
  readonly values: ConfigValues<T>;
  readonly problems: readonly ConfigError[];
  /** One line for each list from which unsupported items were left out. */
  readonly remarks: readonly string[];
}

/** A table of settings with the functions that read it. */
export interface ConfigDefinition<T extends Settings> {
  readonly settings: T;
  /**
   * Validates and converts the input. Keys may be written as `linger.ms` or `lingerMs`. Throws one `ConfigError` for
   * all problems: unknown keys (with the closest known one), keys given twice, values of the wrong type or out of
   * range.
   */
  parse(input: ConfigInput): ConfigValues<T>;
  /**
   * Like `parse`, but returns `problems` instead of throwing, for callers that run further checks. An invalid setting
   * receives its default value.
   */
  check(input: ConfigInput): CheckedConfig<T>;
  /** Parses one value; for topic configs, which arrive one at a time. */
  parseValue<Key extends keyof T & string>(key: Key, value: unknown): ConfigValues<T>[Key];
  has(key: string): key is keyof T & string;
  /** Whether the input sets this key, in either spelling. */
  isGiven(key: keyof T & string, input: ConfigInput): boolean;
  /** Returns the definition of a key, including keys that only `others` defines. */
  settingOf(key: string): Setting | undefined;
  /** Creates the error for an unknown key. */
  unknownKey(key: string): ConfigError;
}

/**
 * `others` defines keys that do not fit into a table, such as vendor prefixes. Only `has`, `settingOf` and `parseValue`
 * use it: `parse` and `check` reject such keys.
 */
export function defineConfig<const T extends Settings>(
  settings: T,
  others: (key: string) => Setting | undefined = () => undefined,
): ConfigDefinition<T> {
  const settingOf = (key: string): Setting | undefined => (Object.hasOwn(settings, key) ? settings[key] : others(key));
  const names = new Map<string, string>();
  for (const key of Object.keys(settings)) {
    names.set(key, key);
    names.set(camelCase(key), key);
  }
  const unknownKey = (key: string): ConfigError => {
    const suggestion = closest(key, names.keys());
    return unknownKeyError(key, suggestion && names.get(suggestion));
  };
  const check = (input: ConfigInput): CheckedConfig<T> => {
    const values: Record<string, unknown> = {};
    for (const [key, setting] of Object.entries(settings)) values[key] = setting.default;
    const given = new Set<string>();
    const remarks: string[] = [];
    const collector = new ProblemCollector();
    for (const [written, value] of Object.entries(input)) {
      if (value === undefined) continue;
      collector.attempt(() => {
        const key = names.get(written);
        if (key === undefined) throw unknownKey(written);
        if (given.has(key)) throw givenTwice(key);
        given.add(key);
        values[key] = parseSetting(key, settings[key] as Setting, value);
        const remark = remarkOnItems(key, settings[key] as Setting, value);
        if (remark !== undefined) remarks.push(remark);
      });
    }
    return { values: values as ConfigValues<T>, problems: collector.problems, remarks };
  };
  return {
    settings,
    has: (key): key is keyof T & string => settingOf(key) !== undefined,
    settingOf,
    isGiven: (key, input) => input[key] !== undefined || input[camelCase(key)] !== undefined,
    unknownKey,
    parseValue: (key, value) => parseSetting(key, settingOf(key) as Setting, value) as never,
    check,
    parse: (input) => {
      const { values, problems } = check(input);
      if (problems.length > 0) throw joinProblems(problems);
      return values;
    },
  };
}

/** The error for a key that is not a setting. */
export class UnknownKeyError extends ConfigError {}

/** `meant` is the setting that the key resembles. */
export function unknownKeyError(key: string, meant: string | undefined): ConfigError {
  const hint = meant === undefined ? ': check its spelling or remove it' : `; did you mean '${meant}'?`;
  return new UnknownKeyError(key, `unknown configuration key '${key}'${hint}`);
}

function givenTwice(key: string): ConfigError {
  return new ConfigError(
    key,
    `configuration key '${key}' is given twice, as '${key}' and '${camelCase(key)}': remove one of them`,
  );
}

/** Converts `linger.ms` and `broker-id` to `lingerMs` and `brokerId`. */
export function camelCase(key: string): string {
  return key.replace(/[.-]([a-z0-9])/g, (_, letter: string) => letter.toUpperCase());
}
