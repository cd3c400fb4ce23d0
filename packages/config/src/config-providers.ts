import { isAbsolute, join, normalize, sep } from 'node:path';
import { decodeText } from '@naru/runtime/text';
import { ConfigError, ProblemCollector } from './config-error.ts';
import { parseProperties } from './properties.ts';

/** The sources from which providers read values. */
export interface ProviderSources {
  readonly readFile: (path: string) => Uint8Array;
  readonly environment: Readonly<Record<string, string | undefined>>;
}

type Values = Readonly<Record<string, string>>;

/** Returns the value of a reference: `path` is missing in `${env:NAME}`. Throws an `Error` that names the cause. */
type Provider = (path: string | undefined, key: string) => string;

const list = 'config.providers';
const classes = 'org.apache.kafka.common.config.provider.';
/** `${provider:path:key}` or `${provider:key}`, as Kafka reads them. */
const references = /\$\{([^}]*?):(?:([^}]*?):)?([^}]*?)\}/g;

const kinds: Readonly<Record<string, { readonly parameter: string; readonly create: typeof fileProvider }>> = {
  FileConfigProvider: { parameter: 'allowed.paths', create: fileProvider },
  DirectoryConfigProvider: { parameter: 'allowed.paths', create: directoryProvider },
  EnvVarConfigProvider: { parameter: 'allowlist.pattern', create: environmentProvider },
};

/**
 * Replaces references such as `${file:/run/secrets/broker:password}` with the values from Kafka's `config.providers`,
 * and removes the provider settings. Use this only for settings that an operator wrote on this host: resolving a value
 * received over the network would expose the host's files to clients. Resolution is not recursive. Throws one
 * `ConfigError` for all unresolved references.
 */
export function resolveProviders(values: Values, sources: ProviderSources): Record<string, string> {
  const problems = new ProblemCollector();
  const providers = providersOf(values, sources, problems);
  problems.throwIfAny();
  const resolved: Record<string, string> = {};
  for (const [key, value] of Object.entries(values)) {
    if (providers.size > 0 && (key === list || key.startsWith(`${list}.`))) continue;
    resolved[key] = problems.attempt(() => (providers.size === 0 ? value : resolve(key, value, providers))) ?? '';
  }
  problems.throwIfAny();
  return resolved;
}

/** Warns about references that remain unresolved because `config.providers` is not set. The warning omits the value. */
export function remarksOnReferences(values: Values): readonly string[] {
  if (values[list]?.trim()) return [];
  const referring = Object.keys(values).filter((key) => /\$\{(?:file|dir|env):[^}]+\}/.test(values[key] as string));
  return referring.map((key) => `'${key}' has a reference that is used as text, because '${list}' is not set`);
}

function providersOf(values: Values, sources: ProviderSources, problems: ProblemCollector): Map<string, Provider> {
  const names = itemsOf(values[list]);
  const providers = new Map<string, Provider>();
  for (const name of names) {
    const provider = problems.attempt(() => providerOf(name, values, sources));
    if (provider !== undefined) providers.set(name, provider);
  }
  for (const key of Object.keys(values)) {
    const [, name] = /^config\.providers\.(.+)\.class$/.exec(key) ?? [];
    if (name === undefined || names.includes(name)) continue;
    problems.attempt(() => {
      throw new ConfigError(key, `'${key}' has no effect: add '${name}' to '${list}', or remove this setting`);
    });
  }
  return providers;
}

function providerOf(name: string, values: Values, sources: ProviderSources): Provider {
  const classKey = `${list}.${name}.class`;
  const className = (values[classKey] ?? '').trim();
  const kind = className.startsWith(classes) ? kinds[className.slice(classes.length)] : undefined;
  if (kind === undefined) {
    const known = Object.keys(kinds).map((one) => classes + one);
    const cause = className === '' ? 'is missing' : `is '${className}', which cannot be loaded`;
    throw new ConfigError(classKey, `'${classKey}' ${cause}: set it to ${known.join(', ')}`);
  }
  const parameters = `${list}.${name}.param.`;
  const parameter = parameters + kind.parameter;
  // A misspelled parameter would silently disable its restriction.
  const unknown = Object.keys(values).find((key) => key.startsWith(parameters) && key !== parameter);
  if (unknown !== undefined) throw new ConfigError(unknown, `unknown '${unknown}'; did you mean '${parameter}'?`);
  return kind.create(sources, parameter, values[parameter]?.trim() ?? '');
}

function resolve(setting: string, value: string, providers: ReadonlyMap<string, Provider>): string {
  return value.replace(references, (_, name: string, path: string | undefined, key: string) => {
    const provider = providers.get(name);
    if (provider === undefined) {
      throw new ConfigError(setting, `'${setting}' refers to the provider '${name}', which '${list}' does not list`);
    }
    try {
      return provider(path, key);
    } catch (error) {
      throw new ConfigError(setting, `'${setting}' has no value: ${(error as Error).message}`);
    }
  });
}

/** `${file:PATH:KEY}`: the value of a key in a properties file. */
function fileProvider(sources: ProviderSources, parameter: string, allowed: string): Provider {
  const check = pathCheck(parameter, allowed);
  const files = new Map<string, Values>();
  return (path, key) => {
    if (!path) throw new Error(`write \${file:PATH:KEY}, with the path of a properties file and a key in it`);
    check(path);
    const values = files.get(path) ?? propertiesIn(path, readNamedFile(sources, path));
    files.set(path, values);
    if (Object.hasOwn(values, key)) return values[key] as string;
    throw new Error(`${path} has no key '${key}'; add the line '${key}=…' to it`);
  };
}

/** Parse errors are not propagated, because they could reveal parts of a secret. */
function propertiesIn(path: string, bytes: Uint8Array): Values {
  try {
    return parseProperties(bytes);
  } catch {
    throw new Error(`${path} is not a properties file: write key=value lines, and a backslash as '\\\\'`);
  }
}

/** `${dir:DIRECTORY:NAME}`: the contents of a file, without its trailing newline. */
function directoryProvider(sources: ProviderSources, parameter: string, allowed: string): Provider {
  const check = pathCheck(parameter, allowed);
  return (path, name) => {
    if (!path) throw new Error(`write \${dir:DIRECTORY:NAME}, with the name of a file in the directory`);
    if (name === '' || name === '.' || name === '..' || /[/\\]/.test(name)) {
      throw new Error(`'${name}' is not the name of a file in ${path}`);
    }
    const file = join(path, name);
    check(file);
    return decodeText(readNamedFile(sources, file)).replace(/\r?\n$/, '');
  };
}

/** `${env:NAME}`: an environment variable of the process. */
function environmentProvider({ environment }: ProviderSources, parameter: string, allowed: string): Provider {
  const pattern = patternOf(parameter, allowed);
  return (path, name) => {
    if (path) throw new Error(`write \${env:NAME}: environment variables have no path`);
    if (!pattern.test(name)) throw new Error(`'${parameter}' does not allow the environment variable ${name}`);
    const value = Object.hasOwn(environment, name) ? environment[name] : undefined;
    if (value === undefined) throw new Error(`the environment variable ${name} is not set; set it for this process`);
    return value;
  };
}

function patternOf(parameter: string, pattern: string): RegExp {
  try {
    return new RegExp(pattern === '' ? '' : `^(?:${pattern})$`, 'u');
  } catch (error) {
    throw new ConfigError(parameter, `'${parameter}' is not a regular expression: ${(error as Error).message}`);
  }
}

function pathCheck(parameter: string, allowed: string): (path: string) => void {
  const roots = itemsOf(allowed).map((root) => normalize(root).replace(/(?<=.)[/\\]$/, ''));
  const relative = roots.find((root) => !isAbsolute(root));
  if (relative !== undefined) {
    throw new ConfigError(parameter, `'${parameter}' has '${relative}': use absolute paths, such as /run/secrets`);
  }
  return (path) => {
    const normal = normalize(path);
    const isWithin = (root: string): boolean =>
      normal === root || normal.startsWith(root.endsWith(sep) ? root : root + sep);
    if (roots.length > 0 && !roots.some(isWithin)) throw new Error(`'${parameter}' does not allow ${path}`);
  };
}

const causes: Readonly<Record<string, string>> = {
  ENOENT: 'it does not exist; create it or correct the path',
  EACCES: 'this user may not read it; change its owner or mode',
  EISDIR: 'it is a directory; name a file',
};

/** Reads a file that a setting names. Throws an `Error` that states the cause and the fix. */
export function readNamedFile({ readFile }: ProviderSources, path: string): Uint8Array {
  try {
    return readFile(path);
  } catch (error) {
    const { code = '', message } = error as Error & { readonly code?: string };
    throw new Error(`cannot read ${path}: ${causes[code] ?? message}`);
  }
}

function itemsOf(text = ''): readonly string[] {
  return text
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '');
}
