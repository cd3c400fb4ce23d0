import { ConfigError, type ConfigValues, isLoopback } from '@naru/config';
import { isSecured, type SecurityConfig } from './authorization-config.ts';
import type { httpSettings } from './settings/monitoring-settings.ts';
import type { ListenerTlsValues } from './tls-config.ts';

export interface ConsoleConfig extends ConfigValues<typeof httpSettings>, SecurityConfig {
  readonly listenerTls: ReadonlyMap<string, ListenerTlsValues>;
}

export type ConsoleMode =
  | { readonly kind: 'disabled'; readonly reason: string }
  /** Every visitor has the permissions of the broker. */
  | { readonly kind: 'open' }
  /** Visitors sign in with credentials that the listener accepts. */
  | { readonly kind: 'authenticated'; readonly listener: string };

/**
 * Without authentication, the console must be enabled explicitly if it would expose records to other machines or bypass
 * the security of the listeners. Throws `ConfigError`.
 */
export function consoleModeOf(config: ConsoleConfig): ConsoleMode {
  const isEnabled = config['console.enable'];
  if (isEnabled === false) return { kind: 'disabled', reason: 'console.enable is false' };
  const listener = config['console.authentication.enable'] ? listenerOf(config) : undefined;
  if (listener !== undefined) return { kind: 'authenticated', listener };
  if (isEnabled || (isLoopback(config['metrics.host']) && !isSecured(config))) return { kind: 'open' };
  const risk = isSecured(config) ? 'this broker is secured' : 'other machines can reach this port';
  const fix =
    'Name a SASL listener in console.listener.name, or set console.enable=true to let everyone read all records';
  return { kind: 'disabled', reason: `${risk}, and users cannot sign in. ${fix}` };
}

function listenerOf(config: ConsoleConfig): string | undefined {
  const { 'console.listener.name': given, logins } = config;
  const name = signInListenerOf(config);
  if (name === undefined || logins.has(name)) return name;
  const fix = logins.size === 0 ? 'this broker has none' : `use ${[...logins.keys()].join(' or ')}`;
  throw new ConfigError('console.listener.name', `'console.listener.name' is '${given}', not a SASL listener: ${fix}`);
}

/** The listener whose users sign in to the console, Connect and the schema registry. */
export function signInListenerOf({
  'console.listener.name': given,
  'console.enable': isEnabled,
  logins,
  listenerTls,
}: ConsoleConfig): string | undefined {
  if (given) return given.toUpperCase();
  const names = [...logins.keys()];
  // By default, a password alone must not grant the access for which a listener also requires a certificate.
  const usable = names.filter((name) => listenerTls.get(name)?.['ssl.client.auth'] !== 'required');
  return usable.find((name) => listenerTls.has(name)) ?? usable[0] ?? (isEnabled ? names[0] : undefined);
}
