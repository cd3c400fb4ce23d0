import {
  ConfigError,
  type ConfigInput,
  type ConfigValues,
  defineConfig,
  ProblemCollector,
  type Setting,
  type Settings,
  sslSettings,
} from '@naru/config';
import { type Endpoint, usesTls } from '../metadata/endpoint.ts';
import { unsupportedKeyOf } from './unsupported-settings.ts';

/** The settings of TLS that each listener can have for itself, as `listener.name.<name>.ssl.…`. */
export const listenerTlsSettings = {
  ...sslSettings,
  'ssl.client.auth': {
    type: 'string',
    oneOf: ['none', 'requested', 'required'],
    default: 'none',
    doc: 'Whether clients show a certificate. With requested, a client without one is User:ANONYMOUS.',
  },
  'ssl.principal.mapping.rules': {
    type: 'string',
    default: 'DEFAULT',
    doc: "Rules that make user names of the subjects of clients' certificates: RULE:pattern/replacement/[LU] or DEFAULT, separated by commas. The first that matches applies; without a match the client is refused.",
  },
  'ssl.allow.dn.changes': {
    type: 'boolean',
    default: false,
    doc: 'Whether a renewed certificate may have another subject than the one before.',
  },
  'ssl.allow.san.changes': {
    type: 'boolean',
    default: false,
    doc: 'Whether a renewed certificate may lack names that the one before had.',
  },
} as const satisfies Settings;

export type ListenerTlsValues = ConfigValues<typeof listenerTlsSettings>;

const definition = defineConfig(listenerTlsSettings);
const keys = Object.keys(listenerTlsSettings) as readonly (keyof ListenerTlsValues)[];

/** Settings that ask for TLS. Without a listener that uses it they would protect nothing. */
const askingKeys = [
  'ssl.keystore.location',
  'ssl.keystore.certificate.chain',
  'ssl.keystore.key',
  'ssl.truststore.location',
  'ssl.truststore.certificates',
] as const;

/** Read only at the start, as in Kafka. */
const staticKeys: readonly string[] = ['ssl.principal.mapping.rules', 'ssl.allow.dn.changes', 'ssl.allow.san.changes'];

const listenerKey = /^listener\.name\.([^.]+)\.(ssl\..+)$/;

export interface SeparatedSettings {
  /** Without those of single listeners. */
  readonly settings: ConfigInput;
  /** By the name of the listener in capitals, then by the name without the prefix. */
  readonly ofListeners: ReadonlyMap<string, ConfigInput>;
}

/** Takes the `listener.name.<name>.ssl.…` out of the settings: they are in no table, because names are free. */
export function separateListenerTls(input: ConfigInput): SeparatedSettings {
  const settings: Record<string, unknown> = {};
  const ofListeners = new Map<string, Record<string, unknown>>();
  const controllers = String(input['controller.listener.names'] ?? '').toUpperCase();
  for (const [key, value] of Object.entries(input)) {
    const [, name = '', ownKey = ''] = listenerKey.exec(key) ?? [];
    const listener = name.toUpperCase();
    const isOther = ownKey === '' || unsupportedKeyOf(ownKey) !== undefined;
    if (isOther || controllers.split(/\s*,\s*/).includes(listener)) settings[key] = value;
    else ofListeners.set(listener, { ...ofListeners.get(listener), [ownKey]: value });
  }
  return { settings, ofListeners };
}

/**
 * The settings of each listener that uses TLS: its own ones win over the general ones. Throws a `ConfigError` for
 * settings that would protect nothing.
 */
export function listenerTlsOf(
  general: ListenerTlsValues & { readonly 'coordinator.security.protocol'?: string },
  ofListeners: SeparatedSettings['ofListeners'],
  listeners: readonly Endpoint[],
): ReadonlyMap<string, ListenerTlsValues> {
  const problems = new ProblemCollector();
  const encrypted = listeners.filter(({ protocol }) => usesTls(protocol));
  for (const [name, own] of ofListeners) problems.attempt(() => checkListener(name, own, listeners));
  const asking = askingKeys.find((key) => general[key]);
  const isUsed = encrypted.length > 0 || general['coordinator.security.protocol'] === 'SSL';
  if (!isUsed && asking !== undefined) {
    const fix = 'add one, such as listeners=SSL://:9093, or remove the setting';
    problems.add([new ConfigError(asking, `'${asking}' protects nothing, because no listener uses SSL: ${fix}`)]);
  }
  const values = encrypted.map(({ listener: name, protocol }): [string, ListenerTlsValues] => {
    const own = ofListeners.get(name) ?? {};
    const usesSasl = protocol === 'SASL_SSL';
    const checked = definition.check(own);
    problems.add(checked.problems.map((problem) => ofListener(name, problem)));
    const given = keys.filter((key) => definition.isGiven(key, own)).map((key) => [key, checked.values[key]]);
    // Logins name the users. General rules are for those without a login, and could turn the others away.
    const rules = usesSasl ? { 'ssl.principal.mapping.rules': 'DEFAULT' } : {};
    return [name, { ...general, ...rules, ...Object.fromEntries(given) }];
  });
  problems.throwIfAny();
  return new Map(values);
}

/** Kafka ignores the general setting on these listeners. Here it counts, and is often meant for brokers only. */
export function clientAuthRemarks(
  general: ListenerTlsValues,
  ofListeners: SeparatedSettings['ofListeners'],
  listeners: readonly Endpoint[],
): readonly string[] {
  const key = 'ssl.client.auth';
  if (general[key] !== 'required') return [];
  return listeners
    .filter(({ listener, protocol }) => protocol === 'SASL_SSL' && ofListeners.get(listener)?.[key] === undefined)
    .map(({ listener }) => {
      const fix = `set listener.name.${listener.toLowerCase()}.${key}=none if a login is enough`;
      return `${key}=required turns away clients of listener ${listener} that only log in: ${fix}`;
    });
}

function checkListener(name: string, own: ConfigInput, listeners: readonly Endpoint[]): void {
  const key = `listener.name.${name.toLowerCase()}.${Object.keys(own)[0]}`;
  const found = listeners.find(({ listener }) => listener === name);
  if (found !== undefined && usesTls(found.protocol)) return;
  const there = listeners.map(({ listener }) => listener).join(', ');
  const reason =
    found === undefined ? `there is no listener ${name}, only ${there}` : `listener ${name} uses ${found.protocol}`;
  throw new ConfigError(key, `'${key}' protects nothing, because ${reason}: correct the name or remove the setting`);
}

/** The same problem under the name that stands in the file. */
export function ofListener(
  name: string,
  { key, message }: { readonly key: string; readonly message: string },
): ConfigError {
  const written = `listener.name.${name.toLowerCase()}.${key}`;
  return new ConfigError(written, message.replaceAll(`'${key}'`, `'${written}'`));
}

/** The definition of `listener.name.<name>.ssl.…` as a setting that is changed while the broker runs. */
export function dynamicListenerTls(key: string): Setting | undefined {
  const [, , ownKey = ''] = listenerKey.exec(key) ?? [];
  if (!definition.has(ownKey)) return undefined;
  const setting: Setting = listenerTlsSettings[ownKey];
  if (staticKeys.includes(ownKey)) return { ...setting, isStatic: true } as Setting;
  if (!setting.isSecret || ownKey === 'ssl.truststore.certificates') return setting;
  const reason =
    'the coordinators would store it in plain text; renew the file of the keystore instead, which is noticed';
  return { ...setting, refuse: () => reason } as Setting;
}

/** General settings of TLS can only be changed for one listener while the broker runs, as in Kafka. */
export function dynamicTls(key: string, setting: Setting): Setting | undefined {
  if (!definition.has(key)) return undefined;
  if (staticKeys.includes(key)) return { ...setting, isStatic: true } as Setting;
  return { ...setting, refuse: () => `change it for one listener, as listener.name.<name>.${key}` } as Setting;
}

/** The settings of a listener that were changed while the broker runs. */
export function listenerOverrides(
  overrides: ReadonlyMap<string, string>,
  listener: string,
): Partial<ListenerTlsValues> {
  const prefix = `listener.name.${listener.toLowerCase()}.`;
  const own = [...overrides].filter(([key]) => key.startsWith(`${prefix}ssl.`));
  return Object.fromEntries(
    own.flatMap(([key, value]) => {
      const ownKey = key.slice(prefix.length);
      return definition.has(ownKey) ? [[ownKey, definition.parseValue(ownKey, value)]] : [];
    }),
  );
}
