import type { Client } from '@naru/client';
import { quoted } from '@naru/observability';
import { CommandError } from './command.ts';
import { UsageError } from './flags.ts';

/** The flags with which every tool connects to a cluster. */
export const bootstrapFlags = {
  'bootstrap-server': { kind: 'value', value: 'host:port[,…]', doc: 'Brokers to connect to first (required)' },
  'command-config': { kind: 'value', value: 'file', doc: 'Properties file with settings of the client' },
  zookeeper: {
    kind: 'value',
    value: 'host:port[,…]',
    doc: 'Coordinators to ask for the addresses of the brokers, instead of --bootstrap-server',
    compatibility: 'former',
  },
  'zk-tls-config-file': {
    kind: 'value',
    value: 'file',
    doc: 'With --zookeeper: properties file with the certificate for coordinators that use TLS',
    compatibility: 'former',
  },
} as const;

/** The flag with which some of Kafka's tools connect to a KRaft controller. */
export const controllerFlag = {
  'bootstrap-controller': {
    kind: 'value',
    value: 'host:port',
    doc: 'Not supported; use --bootstrap-server',
    compatibility: 'rejected',
  },
} as const;

/** The values of `bootstrapFlags`, and of `--broker-list`, which is Kafka's old name of `--bootstrap-server`. */
export type Bootstrap = { readonly [Name in keyof typeof bootstrapFlags | 'broker-list']?: string | undefined };

/** A command of `naru` for a POSIX shell, which connects in the same way as the running command. */
export function commandText(words: readonly string[], flags: Bootstrap): string {
  const connection = Object.keys(bootstrapFlags).flatMap((name) => {
    const value = flags[name as keyof Bootstrap];
    return value === undefined ? [] : [`--${name}`, value];
  });
  return ['naru', ...words, ...connection].map(quoted).join(' ');
}

type Settings = Readonly<Record<string, unknown>>;

/** Returns the value of `bootstrap.servers` for the flags. `settings` are the other settings of the client. */
export async function bootstrapServersOf(flags: Bootstrap, settings: Settings): Promise<string> {
  const given = flags['bootstrap-server'] ?? flags['broker-list'];
  const protocol = protocolOf(settings);
  if (given !== undefined) {
    // As in Kafka, the prefix does not select the protocol. The client reports a prefix that contradicts the settings.
    const withoutPrefix = (entry: string): string =>
      protocol === 'PLAINTEXT' ? entry : entry.replace(/^(?:SSL|SASL_\w+):\/\//i, '');
    const entries = given.split(/[\s,]+/).filter((entry) => entry !== '');
    // Java resolves an empty host name to the loopback address.
    return entries.map((entry) => withoutPrefix(entry).replace(/^(\w+:\/\/)?:(?=\d+$)/, 'localhost:')).join(',');
  }
  if (flags.zookeeper === undefined) throw new UsageError('missing required flag --bootstrap-server');
  const { brokersKnownTo } = await import('./broker-discovery.ts');
  return brokersKnownTo(flags.zookeeper, flags['zk-tls-config-file'], protocol);
}

/** Returns the settings for a producer or consumer. As in Kafka, a file cannot override `--bootstrap-server`. */
export function withoutServers(settings: Readonly<Record<string, string>>): Record<string, string> {
  const { 'bootstrap.servers': _, ...others } = settings;
  return others;
}

function protocolOf(settings: Settings): string {
  return String(settings['security.protocol'] ?? 'PLAINTEXT')
    .trim()
    .toUpperCase();
}

/** A command that takes longer than this checks whether its servers are brokers. */
const checkAfterMs = 500;

/**
 * Resolves like `work`, but fails early if `servers` are coordinators. The client alone would retry until its timeout,
 * because an application must survive a proxy that is briefly misrouted.
 */
export async function unlessCoordinator<T>(
  client: Client,
  servers: string,
  settings: Settings,
  work: Promise<T>,
): Promise<T> {
  if (protocolOf(settings) !== 'PLAINTEXT') return work;
  const isOtherService = (error: unknown): boolean => /speaks gRPC but is not a broker/.test(String(error));
  const explain = async (): Promise<void> => {
    const { brokersKnownTo, isCoordinator } = await import('./broker-discovery.ts');
    if (!(await isCoordinator(servers))) return;
    const brokers = await brokersKnownTo(servers, undefined, 'PLAINTEXT').catch(() => 'BROKER:PORT');
    throw new CommandError(
      `${servers} is a coordinator, not a broker; use --bootstrap-server ${brokers.split(',')[0]} or --zookeeper ${servers}`,
    );
  };
  const check = async (): Promise<void> => {
    const admin = client.admin();
    const failure = await admin.describeCluster({ timeoutMs: checkAfterMs }).then(() => undefined, String);
    await admin.close();
    if (isOtherService(failure)) await explain();
  };
  let timer: NodeJS.Timeout | undefined;
  const misdirected = new Promise<never>((_, reject) => {
    timer = setTimeout(() => check().catch((error) => error instanceof CommandError && reject(error)), checkAfterMs);
  });
  try {
    return await Promise.race([work, misdirected]);
  } catch (error) {
    if (isOtherService(error)) await explain();
    throw error;
  } finally {
    clearTimeout(timer);
  }
}
