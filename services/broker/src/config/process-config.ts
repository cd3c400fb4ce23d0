import { ConfigError, joinProblems, type ProviderSources, resolveProviders, UnknownKeyError } from '@naru/config';
import { type BrokerConfig, brokerConfigDefinition, parseBrokerConfig } from './broker-config.ts';
import { jaasOf, namesIn, settingVariables, usersOf, type Variable } from './environment.ts';
import { UnusedTlsError } from './tls-config.ts';
import { isKnownKey } from './unsupported-settings.ts';

type Values = Readonly<Record<string, string>>;

/** The settings that an operator has given to a broker process, apart from its environment. */
export interface GivenSettings {
  readonly file: Values;
  readonly overrides: Values;
}

/** Settings that express the same thing. If a source sets one of them, it replaces the others in weaker sources. */
const alternatives: readonly (readonly string[])[] = [
  ['broker.id', 'node.id'],
  ['inter.broker.listener.name', 'security.inter.broker.protocol'],
];

const ownKeys = Object.keys(brokerConfigDefinition.settings);

/**
 * Parses the settings of a broker process. The command line takes precedence over the `KAFKA_*` variables, and these
 * over the file, as in Kafka's container images. Throws one `ConfigError` that names all problems.
 */
export function readBrokerConfig(
  given: GivenSettings,
  sources: ProviderSources,
  parse = parseBrokerConfig,
): BrokerConfig {
  const listeners = namesIn(`${given.file.listeners},${given.overrides.listeners}`);
  const variables = new Map(settingVariables(sources, listeners));
  const ignored = leaveOutUnusable(variables, given.overrides);
  const jaas = jaasOf(sources);
  const hasUsers = Boolean(sources.environment.KAFKA_CLIENT_USERS && sources.environment.KAFKA_CLIENT_PASSWORDS);
  // This is the default of Bitnami's image.
  const defaults = hasUsers ? { 'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512' } : undefined;
  for (;;) {
    try {
      const config = parse(resolveProviders({ ...defaults, ...merged(given, variables) }, sources), jaas);
      const users = hasUsers && config.logins.size > 0 && { initialUsers: usersOf(sources.environment) };
      return { ...config, ...users, remarks: [...remarksOn(variables, ignored, given.file), ...config.remarks] };
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      const harmless = error.problems.filter((problem) => variables.has(problem.key) && isForOtherPrograms(problem));
      if (harmless.length === 0) throw joinProblems(error.problems.map((problem) => withVariable(problem, variables)));
      for (const { key, message } of harmless) {
        ignored.set(message, [variables.get(key)?.name ?? key]);
        variables.delete(key);
      }
    }
  }
}

/** Removes the variables that cannot apply, and returns their names by the reason. */
function leaveOutUnusable(variables: Map<string, Variable>, overrides: Values): Map<string, string[]> {
  const ignored = new Map<string, string[]>();
  for (const [key, { name }] of variables) {
    const reason = reasonUnusable(key, overrides);
    if (reason === undefined) continue;
    ignored.set(reason, [...(ignored.get(reason) ?? []), name]);
    variables.delete(key);
  }
  return ignored;
}

function reasonUnusable(key: string, overrides: Values): string | undefined {
  if (namesOf(key).some((name) => Object.hasOwn(overrides, name))) return 'the command line takes precedence';
  // This includes KAFKA_PORT, with which applications find their broker, and which current images no longer read.
  const isWord = !key.includes('.') && key !== 'listeners';
  return isWord || !isKnownKey(key, ownKeys) ? 'not a setting of a broker' : undefined;
}

/** Applications read `KAFKA_*` variables as well, for example their TLS settings. That must not stop a broker. */
function isForOtherPrograms(problem: ConfigError): boolean {
  return problem instanceof UnusedTlsError || problem instanceof UnknownKeyError || problem.key === 'log.level';
}

function namesOf(key: string): readonly string[] {
  return alternatives.find((keys) => keys.includes(key)) ?? [key];
}

function merged({ file, overrides }: GivenSettings, variables: ReadonlyMap<string, Variable>): Values {
  const kept = Object.entries(file).filter(([key]) => !namesOf(key).some((name) => variables.has(name)));
  const ofVariables = Array.from(variables, ([key, { value }]) => [key, value]);
  const settings: Record<string, string> = { ...Object.fromEntries([...kept, ...ofVariables]), ...overrides };
  // Like the images, the broker then listens on all addresses, at the advertised ports.
  const advertised = variables.get('advertised.listeners')?.value;
  if (advertised !== undefined) settings.listeners ??= advertised.replace(/:\/\/(\[[^\]]*\]|[^:,]*):/g, '://:');
  return settings;
}

function withVariable(problem: ConfigError, variables: ReadonlyMap<string, Variable>): ConfigError {
  const name = variables.get(problem.key)?.name;
  return name === undefined ? problem : new ConfigError(name, `${name}: ${problem.message}`);
}

/** The remarks contain no values, because a variable may hold a password. */
function remarksOn(
  variables: ReadonlyMap<string, Variable>,
  ignored: ReadonlyMap<string, readonly string[]>,
  file: Values,
): readonly string[] {
  const used = Array.from(variables, ([key, { name, value }]) => {
    const replaced = namesOf(key).find((one) => Object.hasOwn(file, one) && file[one]?.trim() !== value.trim());
    return replaced === undefined ? name : `${name} (instead of ${replaced} in the file)`;
  });
  return [
    ...(used.length === 0 ? [] : [`settings from the environment: ${used.join(', ')}`]),
    ...Array.from(ignored, ([reason, names]) => `without effect: ${names.join(', ')} (${reason})`),
  ];
}
