import { type ConfigInput, formatValue, type Setting, type Settings } from '@naru/config';
import { dynamicListenerLimit } from './listener-limits.ts';
import type { ListenerSaslSetting } from './listener-sasl-setting.ts';
import { saslSettings, separateListenerSasl } from './sasl-config.ts';
import { dynamicListenerTls, type SeparatedSettings } from './tls-config.ts';

/**
 * The definition of a per-listener setting, such as `listener.name.clients.ssl.client.auth`. Undefined for unknown
 * settings and for per-mechanism settings, which may be secrets.
 */
export function listenerSettingOf(key: string): Setting | undefined {
  const [login] = separateListenerSasl({ [key]: '' }).ofListeners;
  if (login === undefined) return dynamicListenerLimit(key) ?? dynamicListenerTls(key);
  const settings: Settings = saslSettings;
  const setting = Object.hasOwn(settings, login.name) ? settings[login.name] : undefined;
  return setting && ({ ...setting, isStatic: true } as Setting);
}

/** The per-listener settings in the properties file, by their full names. The values of secrets are empty. */
export function listenerSettings(
  tls: SeparatedSettings['ofListeners'],
  logins: readonly ListenerSaslSetting[],
  limits: ConfigInput,
): ReadonlyMap<string, string> {
  const ofTls = [...tls].flatMap(([listener, own]) =>
    Object.entries(own).map(([key, value]) => [`listener.name.${listener.toLowerCase()}.${key}`, value] as const),
  );
  const given = [...ofTls, ...logins.map(({ key, value }) => [key, value] as const), ...Object.entries(limits)];
  return new Map(
    given.map(([key, value]) => {
      const setting = listenerSettingOf(key);
      return [key, setting === undefined || setting.isSecret ? '' : formatValue(setting, value)];
    }),
  );
}
