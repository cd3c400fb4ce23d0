// The environment variables with which Kafka's scripts configure the Java virtual machine.
import { ConfigError } from './config-error.ts';
import { type ProviderSources, readNamedFile } from './config-providers.ts';
import { type JaasSections, readJaasFile } from './jaas-file.ts';

type Environment = ProviderSources['environment'];

/** The variables that Kafka's scripts and images read and that are not settings of a broker. */
export const javaVariables: RegExp =
  /^(KAFKA_((HEAP_|JVM_PERFORMANCE_|GC_LOG_)?OPTS|JMX_\w+|(TOOLS_)?LOG4J_\w+|DEBUG)|JMX_PORT)$/;

const jaasProperty = 'java.security.auth.login.config';

/** Splits a variable into its options. Quotes keep a path with spaces together. */
function optionsIn(text = ''): readonly string[] {
  return (text.match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? []).map((option) => option.replace(/["']/g, ''));
}

/** The `-Dname=value` options of `KAFKA_OPTS`. */
function systemProperties(environment: Environment): ReadonlyMap<string, string> {
  // Kafka's tutorials also enclose the whole variable in a second pair of quotes.
  const text = environment.KAFKA_OPTS?.trim().replace(/^(["'])([^"']*)\1$/, '$2');
  return new Map(
    optionsIn(text).flatMap((option) => {
      const [, name, value = ''] = /^-D([^=]+)=(.*)$/.exec(option) ?? [];
      return name === undefined ? [] : [[name, value] as const];
    }),
  );
}

/** The JAAS file that `KAFKA_OPTS` names. */
export interface JaasFile {
  readonly path: string;
  /** Throws a `ConfigError` that names the file. */
  read(): JaasSections;
}

/** Returns undefined if `KAFKA_OPTS` names no JAAS file. */
export function jaasFileOf(sources: ProviderSources): JaasFile | undefined {
  const properties = systemProperties(sources.environment);
  // Java accepts a URL, and a second equals sign that excludes its default files.
  const path = properties.get(jaasProperty)?.replace(/^=?(file:(\/\/(?=\/))?)?/, '');
  if (!path) return undefined;
  return {
    path,
    read: () => {
      try {
        return readJaasFile(readNamedFile(sources, path), properties);
      } catch (error) {
        const cause = error instanceof ConfigError ? `${path}: ${error.message}` : (error as Error).message;
        throw new ConfigError('KAFKA_OPTS', `the JAAS file in KAFKA_OPTS cannot be used: ${cause}`);
      }
    },
  };
}

/** Adds the section `KafkaClient` of the JAAS file to the settings of a client that uses SASL without credentials. */
export function withJaasLogin<Value>(
  settings: Readonly<Record<string, Value>>,
  sources: ProviderSources,
): Record<string, Value | string> {
  const usesSasl = /^\s*SASL_/i.test(String(settings['security.protocol']));
  const file = usesSasl && !settings['sasl.jaas.config'] && !settings['sasl.username'] && jaasFileOf(sources);
  if (!file) return settings;
  const modules = file.read().get('KafkaClient') ?? [];
  const mechanism = String(settings['sasl.mechanism'] ?? settings['sasl.mechanisms']).trim();
  const module = modules.find(({ name }) => name === loginModuleOf(mechanism)) ?? modules[0];
  if (module !== undefined) return { ...settings, 'sasl.jaas.config': module.text };
  // A client can obtain tokens without a login module.
  if (loginModuleOf(mechanism) === 'OAuthBearerLoginModule') return settings;
  const fix = "add one, or set 'sasl.jaas.config'";
  throw new ConfigError('KAFKA_OPTS', `the JAAS file ${file.path} in KAFKA_OPTS has no section KafkaClient: ${fix}`);
}

/** The login module of a SASL mechanism, without its package. */
export function loginModuleOf(mechanism: string): string | undefined {
  if (/^SCRAM-SHA-(256|512)$/i.test(mechanism)) return 'ScramLoginModule';
  if (/^OAUTHBEARER$/i.test(mechanism)) return 'OAuthBearerLoginModule';
  return /^PLAIN$/i.test(mechanism) ? 'PlainLoginModule' : undefined;
}

/**
 * Returns one line about the variables for the Java virtual machine, or none if there is nothing to report. Values are
 * omitted, because they may contain passwords. `bin/naru` applies `-Xmx`, because the limit must be
 * set before Node starts.
 */
export function remarksOnJava(
  environment: Environment,
  { readsJaas }: { readonly readsJaas: boolean },
): readonly string[] {
  const heapMb = /--max[-_]old[-_]space[-_]size=(\d+)/.exec(environment.NODE_OPTIONS ?? '')?.[1];
  const isApplied = (option: string): boolean =>
    option.startsWith('-Xmx') ? environment.NARU_HEAP_OPTION === option : readsJaas && option === `-D${jaasProperty}`;
  const unused = Object.keys(environment)
    .filter((name) => javaVariables.test(name) && environment[name]?.trim())
    .sort()
    .flatMap((name) => {
      if (name !== 'KAFKA_HEAP_OPTS' && name !== 'KAFKA_OPTS') return [name];
      const names = optionsIn(environment[name]).map((option) => option.replace(/(?<=^-[a-z]+):.*|[= ].*/, ''));
      const options = names.filter((option) => option.startsWith('-') && !isApplied(option));
      return options.length === 0 ? [] : [`${options.join(' ')} in ${name}`];
    });
  const parts = [
    ...(environment.NARU_HEAP_OPTION && heapMb ? [`KAFKA_HEAP_OPTS limits the JavaScript heap to ${heapMb} MiB`] : []),
    ...(unused.length > 0 ? [`without effect: ${unused.join(', ')} (there is no Java virtual machine)`] : []),
  ];
  return parts.length === 0 ? [] : [parts.join('; ')];
}
