// The environment variables with which the container images of Apache Kafka, Confluent and Bitnami configure a broker.

import { join } from 'node:path';
import {
  ConfigError,
  type JaasFile,
  jaasFileOf,
  javaVariables,
  type ProviderSources,
  readNamedFile,
} from '@naru/config';
import { decodeText } from '@naru/runtime/text';

type Environment = ProviderSources['environment'];

/** A setting, and the variable that sets it. */
export interface Variable {
  readonly name: string;
  readonly value: string;
}

/**
 * Kubernetes describes every service of a namespace in variables, and services are often named `kafka` or `kafka-…`.
 */
const serviceLink = /_SERVICE_(HOST|PORT(_\w+)?)$|_PORT_\d+_(TCP|UDP|SCTP)(_\w+)?$/;
/** These variables describe an installation. */
const ofInstallation = /^KAFKA_(VERSION|HOME|SCALA_VERSION)$/;
/** `usersOf` reads these variables. */
const ofUsers = /^KAFKA_CLIENT_(USERS|PASSWORDS)$/;

/** Variables whose setting does not follow from their name. */
const otherNames: Readonly<Record<string, string>> = {
  CLUSTER_ID: 'cluster.id',
  KAFKA_KRAFT_CLUSTER_ID: 'cluster.id',
  KAFKA_TLS_CLIENT_AUTH: 'ssl.client.auth',
  KAFKA_CERTIFICATE_PASSWORD: 'ssl.keystore.password',
};

/** The images look for the files of `KAFKA_SSL_KEYSTORE_FILENAME` and similar variables here. */
const secretsDirectory = '/etc/kafka/secrets';

/**
 * Returns the settings in the environment, by key. `KAFKA_CFG_` takes precedence over `KAFKA_`. `listenerNames` are the
 * names that the file and the command line define. Throws `ConfigError` if a password file cannot be read.
 */
export function settingVariables(
  sources: ProviderSources,
  listenerNames: readonly string[],
): ReadonlyMap<string, Variable> {
  const { environment } = sources;
  const names = Object.keys(environment).filter((name) => isSetting(name, environment));
  const listeners = [
    ...listenerNames,
    ...names.filter((name) => /_LISTENERS$/.test(name)).flatMap((name) => namesIn(environment[name])),
  ];
  // Other software also uses `CLUSTER_ID`, so it counts only among the variables of an image.
  if (names.length > 0 && environment.CLUSTER_ID) names.push('CLUSTER_ID');
  const rank = (name: string): number => (Object.hasOwn(otherNames, name) ? 0 : name.startsWith('KAFKA_CFG_') ? 2 : 1);
  const variables = new Map<string, Variable>();
  for (const name of names.sort().sort((a, b) => rank(a) - rank(b))) {
    const key = otherNames[name] ?? keyOf(name, listeners);
    const value = environment[name] as string;
    const [, store, kind] = /^ssl\.(keystore|truststore|key)\.(filename|credentials)$/.exec(key) ?? [];
    if (kind === 'filename') variables.set(`ssl.${store}.location`, { name, value: join(secretsDirectory, value) });
    else if (kind === 'credentials')
      variables.set(`ssl.${store}.password`, { name, value: passwordIn(sources, name, value) });
    else variables.set(key, { name, value: key === 'log.level' ? value.toLowerCase() : value });
  }
  return withInitialControllers(variables, environment);
}

/** The bootstrap servers of a dynamic quorum (KIP-853) have no ids. The images take them from another variable. */
function withInitialControllers(variables: Map<string, Variable>, environment: Environment): Map<string, Variable> {
  const key = 'controller.quorum.voters';
  if (variables.has(key) || !variables.get('controller.quorum.bootstrap.servers')?.value.includes(','))
    return variables;
  for (const name of ['KAFKA_INITIAL_CONTROLLERS', 'STORAGE_FORMAT_ARGS']) {
    const voters = environment[name]?.match(/\d+@(\[[^\]]+\]|[^:\s]+):\d+/g);
    if (!voters) continue;
    variables.delete('initial.controllers');
    return variables.set(key, { name, value: voters.join(',') });
  }
  return variables;
}

function isSetting(name: string, environment: Environment): boolean {
  const value = environment[name]?.trim() ?? '';
  if (
    !name.startsWith('KAFKA_') ||
    [javaVariables, serviceLink, ofInstallation, ofUsers].some((form) => form.test(name))
  )
    return false;
  // Compose passes an empty value for a variable that the shell does not define. Only this setting gives it a meaning.
  if (value === '') return name.endsWith('SSL_ENDPOINT_IDENTIFICATION_ALGORITHM');
  return !/^(tcp|udp|sctp):\/\//.test(value);
}

/** One underscore stands for a dot, two for an underscore and three for a dash. */
function keyOf(name: string, listeners: readonly string[]): string {
  const separators = ['.', '_', '-'];
  const key = name
    .replace(/^KAFKA_(CFG_)?/, '')
    .toLowerCase()
    .replace(/_{1,3}/g, (underscores) => separators[underscores.length - 1] as string);
  const [, rest] = /^listener\.name\.(.+)$/.exec(key) ?? [];
  if (rest === undefined) return key;
  // Bitnami's image has no escapes, so the names of listeners and mechanisms are recognized with any separator.
  const dotted = (text: string): string => text.replace(/[_-]/g, '.');
  const candidates = listeners.map((listener) => listener.toLowerCase()).sort((a, b) => b.length - a.length);
  const listener = candidates.find((one) => dotted(rest).startsWith(`${dotted(one)}.`)) ?? '';
  return `listener.name.${listener}${rest.slice(listener.length).replace(/\.scram[._]sha[._](256|512)\./, '.scram-sha-$1.')}`;
}

/** The names of the listeners in a value of `listeners`. */
export function namesIn(listeners = ''): readonly string[] {
  return listeners.match(/[\w-]+(?=:\/\/)/g) ?? [];
}

function passwordIn(sources: ProviderSources, name: string, file: string): string {
  try {
    return decodeText(readNamedFile(sources, join(secretsDirectory, file))).replace(/[\r\n]+$/, '');
  } catch (error) {
    throw new ConfigError(name, `${name}: ${(error as Error).message}`);
  }
}

/** The passwords of the users of Bitnami's image, by name. Throws `ConfigError`. */
export function usersOf(environment: Environment): ReadonlyMap<string, string> {
  const { KAFKA_CLIENT_USERS: users = '', KAFKA_CLIENT_PASSWORDS: passwords = '' } = environment;
  const [names = [], secrets = []] = [users, passwords].map((list) => list.split(/[,;\s]+/).filter(Boolean));
  if (names.length > 0 && names.length !== secrets.length) {
    const key = 'KAFKA_CLIENT_USERS';
    throw new ConfigError(key, `${key} and KAFKA_CLIENT_PASSWORDS must have the same number of entries`);
  }
  return new Map(names.map((name, i) => [name, secrets[i] as string]));
}

/** The file that `KAFKA_OPTS` names. Unless that file exists, Bitnami's image generates it from its users. */
export function jaasOf(sources: ProviderSources): JaasFile | undefined {
  const file = jaasFileOf(sources);
  if (!sources.environment.KAFKA_CLIENT_USERS || (file !== undefined && !isMissing(file.path, sources))) return file;
  return {
    path: 'KAFKA_CLIENT_USERS',
    read: () => {
      const users = [...usersOf(sources.environment)];
      const optionNames = users.map(([name]) => `user_${name}`);
      const options = users.map(([name, password]) => `user_${name}="${password.replace(/[\\"]/g, '\\$&')}"`);
      const name = 'PlainLoginModule';
      return new Map([['KafkaServer', [{ name, optionNames, text: `${name} required ${options.join(' ')};` }]]]);
    },
  };
}

function isMissing(path: string, { readFile }: ProviderSources): boolean {
  try {
    readFile(path);
    return false;
  } catch (error) {
    return (error as { readonly code?: string }).code === 'ENOENT';
  }
}
