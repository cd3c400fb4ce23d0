import {
  ConfigError,
  cannotBeUsed,
  defineConfig,
  formatValue,
  joinProblems,
  misspelled,
  type Setting,
  unknownKeyError,
} from '@naru/config';
import type { Configurable, PluginConfig, PluginSetting, PluginSettings, Properties } from '../api/plugin.ts';
import { problemOf } from '../data/values.ts';
import type { CheckedSetting } from '../worker/worker.ts';
import type { References } from './references.ts';
import { hidden, looksSecret, messageOf, type Secrets } from './secrets.ts';

/** The settings of one plugin, without their prefix. */
export interface Section<S extends PluginSettings = PluginSettings> {
  readonly config: PluginConfig<S>;
  readonly properties: Properties;
}

interface Field {
  setting: PluginSetting | undefined;
  group: string;
  readonly errors: string[];
}

/**
 * Values that stored connectors may have although their setting does not offer them, and what they stand for. A deleted
 * setting needs no entry, because unknown settings are only logged.
 */
const formerValues: ReadonlyMap<string, string> = new Map([['lossy.conversions=warn', 'fail']]);

/** Returns the properties that start with the prefix, without it. */
export function withoutPrefix(properties: Properties, prefix: string): Properties {
  const entries = Object.entries(properties).filter(([key]) => key.startsWith(prefix));
  return Object.fromEntries(entries.map(([key, value]) => [key.slice(prefix.length), value]));
}

/** Reads a configuration section by section, and collects all errors by field. */
export class Form {
  /** The configuration with its references resolved. */
  properties: Properties;
  readonly secrets: Secrets;
  readonly #written: Properties;
  readonly #fields = new Map<string, Field>();
  readonly #prefixes: string[] = [];
  /** Messages that do not depend on a secret. Hiding a word of such a known text would reveal that it is one. */
  readonly #fixedTexts = new Set<string>();

  constructor(written: Properties, references: References, secrets: Secrets) {
    const { values, problems } = references.resolve(written, secrets);
    this.#written = written;
    this.properties = values;
    this.secrets = secrets;
    for (const { key, message } of problems) this.reject(key, message);
  }

  /** Parses the keys after `prefix`. An invalid setting receives its default. `inherited` supplies absent keys. */
  read<S extends PluginSettings>(
    group: string,
    prefix: string,
    definition: Configurable<S>,
    inherited: Properties = {},
  ): Section<S> {
    const properties = { ...inherited, ...withoutPrefix(this.properties, prefix) };
    for (const [former, key] of Object.entries(definition.renamed ?? {})) {
      const text = properties[former];
      if (text === undefined) continue;
      this.#field(prefix + former).group = group;
      properties[key] ??= text;
      if (properties[key] !== text)
        this.reject(prefix + former, `it is another name for '${key}': set only one of them`);
    }
    const values = Object.entries(definition.config).map(([key, setting]) => {
      Object.assign(this.#field(prefix + key), { setting, group });
      const given = String(properties[key]).trim();
      const successor = formerValues.get(`${key}=${given}`);
      if (successor && setting.type === 'string' && setting.oneOf?.includes(given) === false)
        properties[key] = successor;
      return [key, this.#parse(prefix + key, setting, Object.hasOwn(properties, key) ? properties[key] : undefined)];
    });
    const config = Object.fromEntries(values) as PluginConfig<S>;
    for (const [key, reason] of Object.entries(definition.unsupported ?? {})) {
      const matches = (given: string): boolean => given === key || (key.endsWith('.') && given.startsWith(key));
      for (const given of Object.keys(properties).filter(matches)) {
        const { message } = cannotBeUsed(prefix + given, reason);
        this.#fixedTexts.add(message);
        this.reject(prefix + given, message);
      }
    }
    for (const own of definition.prefixes ?? []) this.accept(prefix + own);
    // The check may rely on every setting being present and valid by itself.
    if (Object.keys(definition.config).some((key) => this.isInvalid(prefix + key))) return { config, properties };
    try {
      const errors = definition.validate?.(config, properties) ?? {};
      for (const [key, message] of Object.entries(errors)) this.reject(prefix + key, message);
    } catch (error) {
      this.reject(prefix.slice(0, -1) || 'connector.class', messageOf(error));
    }
    return { config, properties };
  }

  /** Adds values for keys that the configuration does not set. */
  addDefaults(defaults: Properties): void {
    this.properties = { ...defaults, ...this.properties };
  }

  /** Treats all keys with this prefix as known. */
  accept(prefix: string): void {
    this.#prefixes.push(prefix);
  }

  /** Records the first error of a field. Further errors are usually its consequences. */
  reject(name: string, message: string): void {
    if (!this.isInvalid(name)) this.#field(name).errors.push(message);
  }

  isInvalid(name: string): boolean {
    return (this.#fields.get(name)?.errors.length ?? 0) > 0;
  }

  /** Returns the unknown keys, and the keys without effect with their reasons. */
  ignoredKeys(): string[] {
    const withoutEffect = [...this.#fields].flatMap(([name, { setting }]) =>
      setting?.withoutEffect && Object.hasOwn(this.#written, name) ? [`${name} (${setting.withoutEffect})`] : [],
    );
    return [...this.#unknownKeys(), ...withoutEffect];
  }

  /** Rejects the unread keys that resemble a setting which is not set, and returns the other unread keys. */
  #unknownKeys(): string[] {
    const absent = [...this.#fields.keys()].filter((name) => !Object.hasOwn(this.properties, name));
    return Object.keys(this.properties).filter((key) => {
      if (this.#fields.has(key) || this.#prefixes.some((prefix) => key.startsWith(prefix))) return false;
      // Keys of different transforms differ only in their aliases, which may be similar.
      const owner = /^(?:transforms|predicates)\.[^.]+\./.exec(key)?.[0] ?? '';
      const candidates = absent.filter((name) => name.startsWith(owner));
      const meant = misspelled(key, candidates);
      if (meant !== undefined) this.reject(key, unknownKeyError(key, meant).message);
      return meant === undefined;
    });
  }

  /** Returns the fields without secrets and without functions. */
  settings(): CheckedSetting[] {
    return [...this.#fields].map(([name, { setting, group, errors }]) => {
      const isSecret = setting?.isSecret ?? (setting === undefined && looksSecret(name));
      const written = Object.hasOwn(this.#written, name) ? this.#written[name] : undefined;
      const byDefault = setting?.default === undefined ? null : formatValue(setting as Setting, setting.default);
      return {
        name,
        setting: setting && JSON.parse(JSON.stringify(setting)),
        group,
        value: written === undefined ? byDefault : isSecret ? hidden : written,
        errors: errors.map((message) => this.#shown(message)),
      };
    });
  }

  /** Throws one `ConfigError` for all errors. */
  throwIfInvalid(): void {
    const problems = [...this.#fields].flatMap(([name, { errors }]) =>
      errors.map((text) => new ConfigError(name, (text.includes(name) ? '' : `${name}: `) + this.#shown(text))),
    );
    if (problems.length > 0) throw joinProblems(problems);
  }

  #shown(message: string): string {
    return this.#fixedTexts.has(message) ? message : this.secrets.redact(message);
  }

  #field(name: string): Field {
    const field = this.#fields.get(name) ?? { setting: undefined, group: 'Common', errors: [] };
    this.#fields.set(name, field);
    return field;
  }

  #parse(name: string, setting: PluginSetting, text: string | undefined): unknown {
    if (setting.isSecret && text !== undefined) this.secrets.add(text);
    // Forms send empty text for a field that is not filled in.
    const mayBeEmpty = (setting.type === 'string' || setting.type === 'list') && !setting.oneOf && !setting.required;
    if (text === undefined || (text.trim() === '' && !mayBeEmpty)) {
      if (setting.required && setting.default === undefined) {
        const message = `Missing required configuration "${name}" which has no default value.`;
        this.#fixedTexts.add(message);
        this.reject(name, message);
      }
      return setting.default;
    }
    const parse = (given: string): unknown => defineConfig({ [name]: setting as Setting }).parseValue(name, given);
    try {
      return parse(text);
    } catch (error) {
      this.#fixedTexts.add(problemOf(() => parse(hidden)) ?? '');
      this.reject(name, messageOf(error));
      return setting.default;
    }
  }
}
