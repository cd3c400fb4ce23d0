import { readFile } from 'node:fs/promises';
import type { Socket } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import type pg from 'pg';
import { ConnectError, RetriableError } from '../../api/errors.ts';
import { loadDriver } from '../driver.ts';

export const sslModes = ['disable', 'prefer', 'require', 'verify-ca', 'verify-full'] as const;

/** How to reach a database server. The TLS parameters have libpq's names and meanings. */
export interface Login {
  readonly host: string;
  readonly port: number;
  readonly database: string;
  readonly user: string | undefined;
  readonly password: string | undefined;
  readonly sslmode: (typeof sslModes)[number];
  readonly sslrootcert?: string | undefined;
  readonly sslcert?: string | undefined;
  readonly sslkey?: string | undefined;
  readonly sslpassword?: string | undefined;
}

export const connectTimeoutMs = 30_000;

/** Values are parsed from their text, whose format must not depend on the defaults of the server or of the role. */
export const formatSettings: readonly string[] = [
  "TimeZone = 'UTC'",
  "DateStyle = 'ISO'",
  "IntervalStyle = 'iso_8601'",
  "bytea_output = 'hex'",
  'extra_float_digits = 3',
  "lc_monetary = 'C'",
  'standard_conforming_strings = on',
];

export const quoteName = (name: string): string => `"${name.replaceAll('"', '""')}"`;
export const quoteText = (text: string): string => `'${text.replaceAll("'", "''")}'`;

export async function tlsOptions(login: Login): Promise<ConnectionOptions> {
  const { sslmode, sslrootcert, sslcert, sslkey, sslpassword: passphrase } = login;
  const [ca, cert, key] = await Promise.all(
    [sslrootcert, sslcert, sslkey].map((path) => (path ? readFile(path) : undefined)),
  );
  const rejectUnauthorized = sslmode.startsWith('verify') || ca !== undefined;
  const anyName = sslmode !== 'verify-full' && { checkServerIdentity: () => undefined };
  return { ca, cert, key, passphrase, rejectUnauthorized, ...anyName };
}

/** Opens a session, which ends when the signal is aborted at the latest. Behind a pooler, `settings` must be []. */
export async function connect(
  login: Login,
  signal: AbortSignal,
  options: pg.ClientConfig & { readonly replication?: 'database' } = {},
  settings: readonly string[] = formatSettings,
): Promise<pg.Client> {
  const { Client } = (await loadDriver<{ default: typeof pg }>('pg')).default;
  const { host, port, database, user, password = '', sslmode } = login;
  const client = new Client({
    host,
    port,
    database,
    user,
    // An empty string would make the driver send the password from the worker's environment.
    password: () => password,
    ssl: sslmode !== 'disable' && (await tlsOptions(login)),
    application_name: 'naru-connect',
    connectionTimeoutMillis: connectTimeoutMs,
    keepAlive: true,
    keepAliveInitialDelayMillis: connectTimeoutMs,
    ...options,
  });
  signal.throwIfAborted();
  const destroy = (): void => void client.connection.stream.destroy();
  signal.addEventListener('abort', destroy);
  // The error of an idle session is reported by its next query.
  client.on('error', () => {}).once('end', () => signal.removeEventListener('abort', destroy));
  try {
    await client.connect();
    const socket = client.connection.stream as Socket;
    // `end` waits until the server has closed its side.
    socket.once('finish', () => socket.setTimeout(connectTimeoutMs, destroy));
    const query = { text: settings.map((setting) => `SET ${setting}`).join('; '), query_timeout: connectTimeoutMs };
    if (settings.length > 0) await client.query(query);
    return client;
  } catch (cause) {
    destroy();
    const { message, code } = cause as pg.DatabaseError;
    if (sslmode === 'prefer' && message.includes('does not support SSL'))
      return connect({ ...login, sslmode: 'disable' }, signal, options, settings);
    const Failure = isTransient(cause) && !/SSL|SASL|certificate/.test(message) ? RetriableError : ConnectError;
    throw new Failure(`cannot connect to PostgreSQL at ${host}:${port}: ${message || code}`, { cause });
  }
}

/** Holds for a row of `pg_stat_activity` whose backend executes a statement or waits for a lock. */
export const isAtWork = "coalesce(wait_event_type, '') NOT IN ('Client', 'Activity')";

/** Runs a query in a session of its own, and returns whether it has a row. */
export async function findsRow(login: Login, signal: AbortSignal, sql: string, value: string): Promise<boolean> {
  const client = await connect(login, signal, { query_timeout: connectTimeoutMs }, []);
  try {
    return (await client.query(sql, [value])).rowCount !== 0;
  } finally {
    void client.end();
  }
}

/** Whether the connection has failed, or the server reports a conflict, a shortage, a shutdown or a failover. */
export function isTransient(error: unknown): boolean {
  const { severity, code = '' } = error as pg.DatabaseError;
  return severity === undefined || /^(?:08|40|53|57|55P03|25006)/.test(code);
}

/** Whether the server has refused a statement, after which the session is still usable. */
export const isRefusal = (error: unknown): error is pg.DatabaseError =>
  (error as pg.DatabaseError).severity !== undefined && !/^(?:08|57P)/.test((error as pg.DatabaseError).code ?? '');
