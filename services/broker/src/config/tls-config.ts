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

/** The TLS settings, which can be overridden per listener as `listener.name.<name>.ssl.…`. */
export const listenerTlsSettings = {
  ...sslSettings,
  'ssl.client.auth': {
    type: 'string',
    oneOf: ['none', 'requested', 'required'],
    default: 'none',
    doc: 'Whether clients must present a certificate. With requested, a client without a certificate is User:ANONYMOUS.',
  },
  'ssl.principal.mapping.rules': {
    type: 'string',
    default: 'DEFAULT',
    doc: 'Rules that map the subject of a client certificate to a user name: RULE:pattern/replacement/[LU] or DEFAULT, separated by commas. The first matching rule applies. A client that matches no rule is rejected.',
  },
  'ssl.allow.dn.changes': {
    type: 'boolean',
    default: false,
    doc: 'Whether a renewed certificate may have a different subject from the previous certificate.',
  },
  'ssl.allow.san.changes': {
    type: 'boolean',
    default: false,
    doc: 'Whether a renewed certificate may omit subject alternative names of the previous certificate.',
  },
} as const satisfies Settings;

export type ListenerTlsValues = ConfigValues<typeof listenerTlsSettings>;

const definition = defineConfig(listenerTlsSettings);
const keys = Object.keys(listenerTlsSettings) as readonly (keyof ListenerTlsValues)[];

/** Settings that request TLS. They would protect nothing unless a listener uses TLS. */
const askingKeys = [
  'ssl.keystore.location',
  'ssl.keystore.certificate.chain',
  'ssl.keystore.key',
  'ssl.key.location',
  'ssl.truststore.location',
  'ssl.truststore.certificates',
] as const;

/** Read only at startup, as in Kafka. */
const staticKeys: readonly string[] = ['ssl.principal.mapping.rules', 'ssl.allow.dn.changes', 'ssl.allow.san.changes'];

const listenerKey = /^listener\.name\.([^.]+)\.(ssl\..+)$/;

export interface SeparatedSettings {
  /** All settings except the per-listener TLS settings. */
  readonly settings: ConfigInput;
  /** By upper-case listener name, then by setting name without the prefix. */
  readonly ofListeners: ReadonlyMap<string, ConfigInput>;
}

/**
 * Separates `listener.name.<name>.ssl.…` from the other settings. No table lists them, because listener names are
 * arbitrary.
 */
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
 * The settings of each listener that uses TLS. Per-listener settings take precedence over general settings. Throws a
 * `ConfigError` for settings that would protect nothing.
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
    problems.add([new UnusedTlsError(asking, `'${asking}' protects nothing, because no listener uses SSL: ${fix}`)]);
  }
  const values = encrypted.map(({ listener: name, protocol }): [string, ListenerTlsValues] => {
    const own = ofListeners.get(name) ?? {};
    const usesSasl = protocol === 'SASL_SSL';
    const checked = definition.check(own);
    problems.add(checked.problems.map((problem) => ofListener(name, problem)));
    const given = keys.filter((key) => definition.isGiven(key, own)).map((key) => [key, checked.values[key]]);
    // SASL determines the principal. The general mapping rules are meant for listeners without SASL, and could reject
    // the clients of this listener.
    const rules = usesSasl ? { 'ssl.principal.mapping.rules': 'DEFAULT' } : {};
    return [name, { ...general, ...rules, ...Object.fromEntries(given) }];
  });
  problems.throwIfAny();
  return new Map(values);
}

/**
 * Kafka ignores the general setting on SASL_SSL listeners. Naru applies it, although it is often meant only for
 * brokers.
 */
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
      const fix = `set listener.name.${listener.toLowerCase()}.${key}=none if SASL authentication is sufficient`;
      return `${key}=required rejects clients of listener ${listener} that authenticate only with SASL: ${fix}`;
    });
}

/** The remarks on unsupported items in the lists of single listeners. */
export function listenerListRemarks(ofListeners: SeparatedSettings['ofListeners']): readonly string[] {
  return [...ofListeners].flatMap(([name, own]) =>
    definition.check(own).remarks.map((remark) => remark.replace("'ssl.", `'listener.name.${name.toLowerCase()}.ssl.`)),
  );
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

/** Restates a problem under the per-listener name that appears in the properties file. */
export function ofListener(
  name: string,
  { key, message }: { readonly key: string; readonly message: string },
): ConfigError {
  const written = `listener.name.${name.toLowerCase()}.${key}`;
  return new ConfigError(written, message.replaceAll(`'${key}'`, `'${written}'`));
}

/** The definition of `listener.name.<name>.ssl.…` as a dynamic setting. */
export function dynamicListenerTls(key: string): Setting | undefined {
  const [, , ownKey = ''] = listenerKey.exec(key) ?? [];
  if (!definition.has(ownKey)) return undefined;
  const setting: Setting = listenerTlsSettings[ownKey];
  if (staticKeys.includes(ownKey)) return { ...setting, isStatic: true } as Setting;
  if (!setting.isSecret || ownKey === 'ssl.truststore.certificates') return setting;
  const reason =
    'the coordinators would store it in plain text; replace the keystore file instead, which is reloaded automatically';
  return { ...setting, refuse: () => reason } as Setting;
}

/** At run time, TLS settings can be changed only per listener, as in Kafka. */
export function dynamicTls(key: string, setting: Setting): Setting | undefined {
  if (!definition.has(key)) return undefined;
  if (staticKeys.includes(key)) return { ...setting, isStatic: true } as Setting;
  return { ...setting, refuse: () => `change it for one listener, as listener.name.<name>.${key}` } as Setting;
}

/** The dynamic overrides of one listener. */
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

/** A general TLS setting is given, but nothing uses TLS. */
export class UnusedTlsError extends ConfigError {}
