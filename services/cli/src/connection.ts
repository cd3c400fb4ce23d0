import { type Admin, Client, type TopicDescription } from '@naru/client';
import { clientSettings } from '@naru/client/internal';
import { readProperties, remarksOnReferences, withJaasLogin } from '@naru/config';
import { type Bootstrap, bootstrapServersOf, unlessCoordinator } from './bootstrap.ts';
import { hostSources, withProviders } from './config-providers.ts';
import { readBytes } from './text-file.ts';

export { bootstrapFlags, controllerFlag } from './bootstrap.ts';

/** Shorter than Kafka's 60 s, so that an unreachable cluster is reported soon at a terminal. */
const apiTimeoutMs = 15_000;

/**
 * Returns the help text of a flag for the producer setting `name`, with the description and the default of the setting.
 */
export function producerSettingDoc(name: keyof typeof clientSettings.producer): string {
  const { doc, default: value }: { readonly doc: string; readonly default?: unknown } = clientSettings.producer[name];
  return `${doc} (${name}, default: ${value})`;
}

export type ClientSettings = Readonly<Record<string, unknown>> & { readonly 'bootstrap.servers': string };

/** Calls `work` with a client for the flags, and its settings. Closes the client afterwards, also after an error. */
export async function withClient<T>(
  flags: Bootstrap,
  settings: Readonly<Record<string, unknown>>,
  work: (client: Client, settings: ClientSettings) => Promise<T>,
): Promise<T> {
  const given = withJaasLogin({ ...readClientSettings(flags['command-config']), ...settings }, hostSources);
  const servers = await bootstrapServersOf(flags, given);
  const all = {
    'client.id': 'naru-cli',
    'default.api.timeout.ms': apiTimeoutMs,
    ...given,
    'bootstrap.servers': servers,
    isTool: true,
  };
  const client = new Client(all);
  try {
    return await unlessCoordinator(client, servers, given, work(client, all));
  } finally {
    await client.close();
  }
}

/**
 * Returns the connection settings among the settings of a producer or consumer. The admin calls of the same command
 * need only these settings.
 */
export function connectionSettings(settings: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(settings).filter(([key]) =>
      /^(security\.protocol$|ssl\.|sasl\.|protocol$|bootstrap\.servers$)/.test(key),
    ),
  );
}

/**
 * Reads client settings from a properties file and resolves its `config.providers`. Returns no settings without a file.
 */
export function readClientSettings(file: string | undefined): Record<string, string> {
  const settings = readPropertiesFile(file);
  for (const remark of remarksOnReferences(settings)) process.stderr.write(`${file}: ${remark}\n`);
  return withProviders(settings);
}

/** Reads a properties file without resolving references. Returns no settings without a file. */
export function readPropertiesFile(file: string | undefined): Record<string, string> {
  if (file === undefined) return {};
  const { values, remarks } = readProperties(readBytes(file));
  for (const remark of remarks) process.stderr.write(`${file}: ${remark}\n`);
  return values;
}

/** Describes the topics, or throws the error of the first one that cannot be described. */
export async function describeTopics(admin: Admin, names: readonly string[]): Promise<TopicDescription[]> {
  if (names.length === 0) return [];
  return (await admin.describeTopics(names).settled()).map((topic) => {
    if ('error' in topic) throw topic.error;
    return topic;
  });
}
