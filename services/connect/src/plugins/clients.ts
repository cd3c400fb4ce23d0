import { Client } from '@naru/client';
import { type ClientKind, ConfigError } from '@naru/config';
import type { Properties } from '../api/plugin.ts';
import type { Environment } from '../worker/environment.ts';
import { type Form, withoutPrefix } from './form.ts';
import { messageOf } from './secrets.ts';

/** The settings of a task's clients, in addition to the worker's connection. */
export type ClientSettings = Readonly<Record<ClientKind, Properties>>;

/** The worker handles bytes, and decides itself about commits and transactions. */
const reserved = /^((key|value)\.(de)?serializer|enable\.auto\.commit|transactional\.id)$/;
const principalKeys = ['security.protocol', 'sasl.mechanism', 'sasl.jaas.config', 'sasl.username', 'sasl.password'];

/**
 * Reads the settings after `producer.`, `consumer.` and `admin.` of a worker, or after `producer.override.` and so on
 * of a connector, which start from the worker's. Reserved settings remain unread, so that they are logged as ignored.
 */
export function readClients(form: Form, environment: Environment, infix: '' | 'override.'): ClientSettings {
  const read = (kind: ClientKind): Properties => {
    const prefix = `${kind}.${infix}`;
    const own = usable(withoutPrefix(form.properties, prefix));
    const settings = { ...usable(withoutPrefix(environment.properties, `${kind}.`)), ...own };
    const keys = Object.keys(own);
    for (const key of keys) {
      form.accept(prefix + key);
      if (infix === '' || mayOverride(key, environment)) continue;
      form.reject(prefix + key, `the worker's connector.client.config.override.policy does not allow '${key}'`);
    }
    if (keys.length === 0) return settings;
    const checked = kind === 'consumer' ? { 'group.id': 'connect', ...settings } : settings;
    for (const { key, message } of clientProblems(environment.connection, kind, checked)) {
      form.reject(
        prefix + (keys.find((one) => one === key) ?? keys.find((one) => message.includes(one)) ?? keys[0]),
        message,
      );
    }
    return settings;
  };
  return { producer: read('producer'), consumer: read('consumer'), admin: read('admin') };
}

/** Lets the SDK check the settings. A client does not connect before its first call. */
export function clientProblems(connection: Properties, kind: ClientKind, settings: Properties): readonly ConfigError[] {
  try {
    void new Client({ ...connection, logger: false })[kind](settings).close();
    return [];
  } catch (error) {
    const { cause } = error as Error;
    return cause instanceof ConfigError ? cause.problems : [new ConfigError('', messageOf(error))];
  }
}

function usable(settings: Properties): Properties {
  return Object.fromEntries(Object.entries(settings).filter(([key]) => !reserved.test(key)));
}

function mayOverride(key: string, { settings }: Environment): boolean {
  const policy = settings['connector.client.config.override.policy'];
  if (policy === 'Allowlist') return settings['connector.client.config.override.allowlist'].includes(key);
  return policy === 'All' || (policy === 'Principal' && principalKeys.includes(key));
}
