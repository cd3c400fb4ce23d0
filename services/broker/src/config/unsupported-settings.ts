import {
  type ConfigError,
  type ConfigInput,
  cannotBeUsed,
  closest,
  ProblemCollector,
  parseZooKeeperConnect,
} from '@naru/config';
import { logConfigDefinition } from '../log/log-config.ts';
import { matchesKey, refusedKeys, type UnsupportedKeys, unusedKeys } from './unsupported-keys.ts';

/** Settings with the addresses of Kafka's metadata service. In Naru, the coordinators have that role. */
const metadataAddresses = ['controller.quorum.bootstrap.servers', 'controller.quorum.voters'];

/** Older names of settings in Kafka. The value of an older name applies if the newer name is not specified. */
export const olderNames: ReadonlyMap<string, readonly string[]> = new Map([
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
  const remarks: string[] = [];
  for (const [key, value] of Object.entries(input)) {
    const newer = olderNames.get(key);
    for (const name of newer ?? []) settings[name] = input[name] ?? value;
    if (newer !== undefined) continue;
    refused.attempt(() => {
      if (
        key === 'zookeeper.connect' &&
        String(value ?? '').trim() !== '' &&
        input['coordinator.connect'] === undefined
      ) {
        const connect = parseZooKeeperConnect(String(value));
        settings['coordinator.connect'] = connect.servers;
        remarks.push(...connect.remarks);
        return;
      }
      const reason = ownKeys.includes(key) ? undefined : reasonUnused(key, String(value ?? '').trim(), input);
      if (reason === undefined && !isPluginKey(key, ownKeys)) settings[key] = value;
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
    remarks: [...remarks, ...Array.from(unused, ([reason, keys]) => `without effect: ${keys.join(', ')} (${reason})`)],
    refused: refused.problems,
  };
}

/** A setting of Kafka's brokers that Naru does not have. */
export interface UnsupportedKey {
  readonly reason: string;
  /** Whether this value requests an unsupported feature. */
  readonly refuses: (value: string) => boolean;
  readonly isUnknownToKafka: boolean;
}

export function unsupportedKeyOf(key: string): UnsupportedKey | undefined {
  const refusal = refusedKeys.find((entry) => matchesKey(entry, key));
  const known = refusal ?? unusedKeys.find((entry) => matchesKey(entry, key)) ?? topicKey(key);
  if (known === undefined) return undefined;
  return {
    reason: known.reason,
    refuses: (value) => refusal !== undefined && value !== '' && refusal.harmless?.test(value) !== true,
    isUnknownToKafka: known.isUnknownToKafka ?? false,
  };
}

/**
 * Kafka silently ignores a topic setting in the broker's file. The remark names the prefix of the corresponding broker
 * settings.
 */
function topicKey(key: string): UnsupportedKeys | undefined {
  if (!logConfigDefinition.has(key)) return undefined;
  return {
    keys: key,
    reason: 'a topic setting; the default for all topics has a name that starts with log.',
    isUnknownToKafka: true,
  };
}

export const pluginReason = 'not a setting of Naru or Kafka; assumed to belong to a plug-in';

/**
 * Kafka's plug-ins read settings of their own, and Kafka ignores unknown keys. A dotted key is treated as a plug-in
 * setting if no known key has the same first component. However, if both the first component and the whole key resemble
 * a known key, the key is treated as a typing error and rejected like any other unknown key.
 */
export function isPluginKey(key: string, ownKeys: readonly string[]): boolean {
  const [first = '', ...rest] = key.split('.');
  const parts = firstParts(ownKeys);
  if (rest.length === 0 || parts.has(first)) return false;
  return closest(first, parts) === undefined || closest(key, ownKeys) === undefined;
}

function firstParts(ownKeys: readonly string[]): ReadonlySet<string> {
  const unsupported = [...unusedKeys, ...refusedKeys].flatMap(({ keys }) => keys.trim().split(/\s+/));
  return new Set([...ownKeys, ...unsupported].map((key) => key.split('.', 1)[0] as string));
}

/** Rejects references such as `${provider:path:key}`, which Kafka replaces by the value of a provider. */
function checkReferences(settings: ConfigInput, input: ConfigInput): void {
  if (String(input['config.providers'] ?? '').trim() === '') return;
  const referring = Object.entries(settings).find(([, value]) => /\$\{[^}]+:[^}]*\}/.test(String(value)));
  if (referring === undefined) return;
  throw cannotBeUsed(referring[0], 'references are only replaced in properties files; write the value itself');
}

function reasonUnused(key: string, value: string, input: ConfigInput): string | undefined {
  if (key === 'process.roles' && !itemsOf(value).includes('BROKER')) {
    throw cannotBeUsed(key, "this process is a broker; coordinators store the metadata, see 'naru coordinator --help'");
  }
  if (metadataAddresses.includes(key) && value !== '' && input['coordinator.connect'] === undefined) {
    throw cannotBeUsed(
      key,
      "name the coordinators with 'coordinator.connect', such as 127.0.0.1:2181; then this key is ignored",
    );
  }
  const unsupported = unsupportedKeyOf(key);
  if (unsupported?.refuses(value)) throw cannotBeUsed(key, unsupported.reason);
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
