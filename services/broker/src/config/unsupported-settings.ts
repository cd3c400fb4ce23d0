import {
  ConfigError,
  type ConfigInput,
  cannotBeUsed,
  closest,
  misspelled,
  ProblemCollector,
  type Setting,
  type Settings,
} from '@naru/config';
import { logConfigDefinition } from '../log/log-config.ts';
import { entryOf, namesOf, type UnsupportedKeys, unsupportedKeys } from './unsupported-keys.ts';

/** Older names of settings in Kafka. The value of an older name applies if the newer name is not specified. */
const olderNames: ReadonlyMap<string, readonly string[]> = new Map([
  ['broker.session.timeout.ms', ['session.timeout.ms']],
  ['log.dir', ['log.dirs']],
  [
    'log.message.timestamp.difference.max.ms',
    ['log.message.timestamp.before.max.ms', 'log.message.timestamp.after.max.ms'],
  ],
]);

export interface SupportedSettings {
  readonly settings: ConfigInput;
  /** One line for each reason why some of the given settings have no effect. */
  readonly remarks: readonly string[];
  /** Settings that request an unsupported feature. */
  readonly refused: readonly ConfigError[];
}

/**
 * Returns the supported settings and omits Kafka's other settings. `ownKeys` lists the names of all supported settings.
 */
export function supportedSettings(input: ConfigInput, ownKeys: readonly string[]): SupportedSettings {
  const settings: Record<string, unknown> = {};
  const unused = new Map<string, string[]>();
  const refused = new ProblemCollector();
  for (const [key, value] of Object.entries(input)) {
    const newer = olderNames.get(key);
    for (const name of newer ?? []) settings[name] = input[name] ?? value;
    if (newer !== undefined) continue;
    refused.attempt(() => {
      const reason = ownKeys.includes(key) ? undefined : reasonUnused(key, String(value ?? '').trim());
      if (reason === undefined && isKnownKey(key, ownKeys)) settings[key] = value;
      else {
        const why = reason ?? pluginReason;
        unused.set(why, [...(unused.get(why) ?? []), key]);
      }
    });
  }
  refused.attempt(() => checkReferences(settings, input));
  const controllers = itemsOf(input['controller.listener.names']);
  return {
    settings: controllers.length === 0 ? settings : withoutListeners(settings, controllers),
    remarks: Array.from(unused, ([reason, keys]) => `without effect: ${keys.join(', ')} (${reason})`),
    refused: refused.problems,
  };
}

/** Makes a problem name the key that the user wrote, if its value came from an older name. */
export function withWrittenName(problem: ConfigError, input: ConfigInput): ConfigError {
  const { key, message } = problem;
  const [older] = [...olderNames].find(([name, newer]) => name in input && newer.includes(key)) ?? [];
  return older === undefined || key in input ? problem : new ConfigError(older, message.replaceAll(key, older));
}

export function unsupportedKeyOf(key: string): UnsupportedKeys | undefined {
  return entryOf(key) ?? topicKey(key);
}

function refuses({ refusedUnless }: UnsupportedKeys, value: string): boolean {
  return value !== '' && refusedUnless?.test(value) === false;
}

/** The settings without effect that Kafka allows changing at run time. */
export const unusedBrokerSettings: Settings = Object.fromEntries(
  unsupportedKeys.flatMap(({ dynamic = {}, reason }) =>
    Object.entries(dynamic).map(([key, form]) => [
      key,
      { ...form, withoutEffect: reason, doc: 'A setting of Kafka.' } as Setting,
    ]),
  ),
);

/** The settings of `ssl.*` and `sasl.*` that Kafka allows changing for one broker. */
const dynamicSecurityKeys =
  /^(ssl\.(?!allow|principal)|sasl\.(kerberos|login\.refresh|enabled|jaas|mechanism\.inter)|principal\.builder|listener\.name)/;

/**
 * The definition of a dynamic setting that none of Naru's tables lists. As in a properties file, the setting is either
 * unused or rejected. It is static if Kafka reads it only at startup.
 */
export function unsupportedBrokerSetting(key: string, ownKeys: readonly string[]): Setting | undefined {
  if (olderNames.has(key)) return { type: 'string', isStatic: true, doc: 'An older name of another setting.' };
  const known = unsupportedKeyOf(key);
  if (known === undefined && !isPluginKey(key, ownKeys)) return undefined;
  const entry = known ?? { reason: pluginReason, isUnknownToKafka: true };
  return {
    type: 'string',
    withoutEffect: entry.reason,
    refuse: (value) => (refuses(entry, value) ? entry.reason : undefined),
    isStatic: !entry.isUnknownToKafka && !dynamicSecurityKeys.test(key),
    doc: 'A setting of Kafka.',
  };
}

/**
 * Kafka silently ignores a topic setting in the broker's file. The remark names the prefix of the corresponding broker
 * settings.
 */
function topicKey(key: string): UnsupportedKeys | undefined {
  if (!logConfigDefinition.has(key)) return undefined;
  return {
    reason: 'a topic setting; the default for all topics has a name that starts with log.',
    isUnknownToKafka: true,
  };
}

export const pluginReason = 'not a setting of a broker; assumed to belong to a plug-in or a client';

/**
 * Kafka's plug-ins read settings of their own, and Kafka ignores unknown keys. A dotted key is treated as a plug-in
 * setting if no known key has the same first component. However, if both the first component and the whole key resemble
 * a known key, the key is treated as a typing error and rejected like any other unknown key.
 */
function isPluginKey(key: string, ownKeys: readonly string[]): boolean {
  const [first = '', ...rest] = key.split('.');
  const parts = firstParts(ownKeys);
  if (rest.length === 0 || parts.has(first)) return false;
  return closest(first, parts) === undefined || closest(key, ownKeys) === undefined;
}

/**
 * Whether the key is a setting of Naru or Kafka, or is meant to be one. Kafka ignores every other key, for example the
 * client settings that many files contain.
 */
export function isKnownKey(key: string, ownKeys: readonly string[]): boolean {
  if (ownKeys.includes(key) || olderNames.has(key) || key.startsWith('config.providers.')) return true;
  if (unsupportedKeyOf(key) !== undefined) return true;
  return key.includes('.') ? misspelled(key, ownKeys) !== undefined : !/^(acks|retries)$/.test(key);
}

function firstParts(ownKeys: readonly string[]): ReadonlySet<string> {
  const unsupported = unsupportedKeys.flatMap(namesOf);
  return new Set([...ownKeys, ...unsupported].map((key) => key.split('.', 1)[0] as string));
}

/** Rejects references such as `${provider:path:key}`, which Kafka replaces by the value of a provider. */
function checkReferences(settings: ConfigInput, input: ConfigInput): void {
  if (String(input['config.providers'] ?? '').trim() === '') return;
  const referring = Object.entries(settings).find(([, value]) => /\$\{[^}]+:[^}]*\}/.test(String(value)));
  if (referring === undefined) return;
  throw cannotBeUsed(referring[0], 'references are only replaced in properties files; write the value itself');
}

function reasonUnused(key: string, value: string): string | undefined {
  if (key === 'process.roles' && !itemsOf(value).includes('BROKER')) {
    throw cannotBeUsed(key, "this process is a broker; coordinators store the metadata, see 'naru coordinator --help'");
  }
  const unsupported = unsupportedKeyOf(key);
  if (unsupported !== undefined && refuses(unsupported, value)) throw cannotBeUsed(key, unsupported.reason);
  return unsupported?.reason;
}

/** Kafka 4's own file lists the listeners of brokers and of KRaft controllers together. This removes the latter. */
function withoutListeners(settings: ConfigInput, listeners: readonly string[]): ConfigInput {
  const rest = { ...settings };
  for (const key of ['listeners', 'advertised.listeners']) {
    if (rest[key] === undefined) continue;
    rest[key] = itemsOf(rest[key]).filter((uri) => !listeners.includes(uri.split(':', 1)[0] ?? ''));
  }
  return rest;
}

/** Listener names are case-insensitive, so they are converted to upper case. */
function itemsOf(value: unknown): readonly string[] {
  return String(value ?? '')
    .split(',')
    .map((item) => item.trim().replace(/^[^:]+/, (name) => name.toUpperCase()))
    .filter((item) => item !== '');
}
