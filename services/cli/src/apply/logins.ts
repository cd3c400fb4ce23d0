import { AuthenticationError, Client } from '@naru/client';
import { parseJaas } from '@naru/kafka-protocol';
import type { ClientSettings } from '../connection.ts';
import type { UserEntry } from './cluster-file.ts';

const scramModule = 'org.apache.kafka.common.security.scram.ScramLoginModule';

export interface Logins {
  /** Whether the command itself may be authenticated with this credential. */
  isOwn(user: UserEntry): boolean;
  /** Whether the user has this password, or undefined if the listener does not offer the user's mechanism. */
  accepts(user: UserEntry): Promise<boolean | undefined>;
}

/** Brokers never return a credential, so only a login can compare a password. `settings` are those of the command. */
export function loginsOf(settings: ClientSettings): Logins {
  const hasSasl = /sasl/i.test(String(settings['security.protocol']));
  const jaas = parseJaas(String(settings['sasl.jaas.config']));
  const own = (key: 'username' | 'password'): unknown => settings[`sasl.${key}`] ?? jaas?.options.get(key);
  const others = Object.fromEntries(Object.entries(settings).filter(([key]) => !key.startsWith('sasl')));
  return {
    isOwn: ({ name }) => name === own('username'),
    accepts: async ({ name, mechanism, password = '' }) => {
      if (!hasSasl) return undefined;
      // Unlike `sasl.username`, the JAAS format keeps surrounding spaces.
      const options = `username=${JSON.stringify(name)} password=${JSON.stringify(password)}`;
      const login = { 'sasl.mechanism': mechanism, 'sasl.jaas.config': `${scramModule} required ${options};` };
      const client = new Client({
        ...others,
        ...login,
        'bootstrap.servers': settings['bootstrap.servers'],
        logger: false,
      });
      try {
        await client.admin().describeCluster();
        return true;
      } catch (error) {
        if (!(error instanceof AuthenticationError)) throw error;
        // The client combines the rejections of all bootstrap servers into one error without their codes.
        if (!error.message.includes("change 'sasl.mechanism'")) return false;
        // PLAIN can rely on this credential, so a new password of the command's own user must be recognized.
        return name === own('username') && password !== own('password') ? false : undefined;
      } finally {
        await client.close();
      }
    },
  };
}
