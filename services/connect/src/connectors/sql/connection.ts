import { isIP } from 'node:net';
import type { ClientLogger } from '@naru/client';
import { ConnectError } from '../../api/errors.ts';
import type { PluginConfig, PluginSettings } from '../../api/plugin.ts';
import { TimeZone } from '../../data/time-zone.ts';
import { problemOf } from '../../data/values.ts';
import { type Login, sslModes } from '../postgres/client.ts';
import type { Database } from './database.ts';
import { openMysql } from './dialects/mysql.ts';
import { openPostgresql } from './dialects/postgresql.ts';
import { openSqlite } from './dialects/sqlite.ts';

export const zoneSetting = {
  type: 'string' as const,
  doc: 'The zone of times that are stored without one, such as `Asia/Seoul`. The default is UTC.',
  refuse: (zone: string): string | undefined => problemOf(() => new TimeZone(zone)),
};

const addressSettings = {
  'connection.url': {
    type: 'string',
    required: true,
    isSecret: true,
    doc: '`jdbc:postgresql://HOST/DATABASE`, `jdbc:mysql://HOST/DATABASE`, `jdbc:mariadb://…` or `jdbc:sqlite:FILE`.',
    refuse: (url: string) => problemOf(() => parseUrl(url)),
  },
  'connection.user': { type: 'string', doc: 'The user, unless the URL has one.' },
  'connection.username': { type: 'string', doc: "Debezium's name for `connection.user`." },
  'connection.password': { type: 'string', isSecret: true, doc: 'The password, unless the URL has one.' },
  'db.timezone': zoneSetting,
} as const satisfies PluginSettings;

export const connectionSettings = {
  ...addressSettings,
  'query.timeout.ms': {
    type: 'int',
    default: 120_000,
    min: -1,
    doc: 'How long the server may be silent, without working on the statement, before the connector reconnects. 0 or -1 is no limit.',
  },
} as const satisfies PluginSettings;

type Config = PluginConfig<typeof addressSettings>;

/** What replaces the date 0000-00-00, by the parameter `zeroDateTimeBehavior`. */
type ZeroDate = string | null | undefined;
const zeroDates = new Map<unknown, ZeroDate>([
  ['converttonull', null],
  ['round', '0001-01-01'],
]);

export type Address = { readonly unusedParameters: readonly string[] } & (
  | { readonly product: 'sqlite'; readonly path: string }
  | { readonly product: 'postgresql'; readonly login: Login; readonly searchPath: string | undefined }
  | { readonly product: 'mysql'; readonly login: Login; readonly retrievesKey: boolean; readonly zeroDate: ZeroDate }
);

/** The modes of MySQL's and MariaDB's drivers. */
const modeAliases = new Map([
  ['allow', 'prefer'],
  ['disabled', 'disable'],
  ['preferred', 'prefer'],
  ['required', 'require'],
  ['trust', 'require'],
  ['verify_ca', 'verify-ca'],
  ['verify_identity', 'verify-full'],
]);

/** Parses a JDBC URL. An error never quotes it, because it can contain a password. */
export function parseUrl(text: string): Address {
  const [, path, options] = /^(?:jdbc:)?sqlite:(?:file:)?([^?]+)(\?.*)?$/s.exec(text) ?? [];
  if (path === ':memory:') throw new ConnectError('a database in memory would lose its rows; name a file');
  if (path) return { product: 'sqlite', path, unusedParameters: [...new URLSearchParams(options).keys()] };
  // In JDBC, '#' is an ordinary character.
  const bare = text.replace(/^jdbc:/, '').replaceAll('#', '%23');
  const url = /^(?:postgres|postgresql|mysql|mariadb):\/\/[^/]/.test(bare) && URL.canParse(bare) && new URL(bare);
  if (!url || /[,;]/.test(url.host + url.pathname) || !/^\/?[^/@]*$/.test(url.pathname))
    throw new ConnectError(
      'use jdbc:postgresql://HOST[:PORT]/DATABASE, the same with mysql or mariadb, or jdbc:sqlite:FILE',
    );
  const isPostgres = url.protocol.startsWith('postgres');
  const given = new Map([...url.searchParams].map(([name, value]) => [name.toLowerCase(), value]));
  const take = (name: string): string | undefined => {
    const value = given.get(name);
    given.delete(name);
    return value;
  };
  const login: Login = {
    host: url.hostname.replace(/^\[|\]$/g, ''),
    port: Number(url.port || (isPostgres ? 5432 : 3306)),
    database: decodeURIComponent(url.pathname.slice(1)),
    user: take('user') ?? (decodeURIComponent(url.username) || undefined),
    password: take('password') ?? (decodeURIComponent(url.password) || undefined),
    sslmode: sslModeOf((name) => take(name)?.toLowerCase(), url.protocol === 'mysql:'),
    sslrootcert: take('sslrootcert') ?? take('serversslcert'),
    sslcert: take('sslcert'),
    sslkey: take('sslkey'),
    sslpassword: take('sslpassword'),
  };
  // The driver would compare the certificate with the name localhost instead.
  if (!isPostgres && login.sslmode === 'verify-full' && isIP(login.host))
    throw new ConnectError("MySQL's driver cannot verify an IP address; use a host name, or sslmode=verify-ca");
  const own = isPostgres
    ? { product: 'postgresql' as const, searchPath: take('currentschema') }
    : {
        product: 'mysql' as const,
        retrievesKey: /^(?:true|yes)$/i.test(take('allowpublickeyretrieval') ?? ''),
        zeroDate: zeroDates.get(take('zerodatetimebehavior')?.toLowerCase().replaceAll('_', '')),
      };
  // Text without a value may be the rest of a password that contains '&'.
  const unusedParameters = [...given].map(([name, value]) => (value === '' ? '(without a value)' : name));
  const unsafe = unusedParameters.find((name) => /ssl|store/.test(name));
  if (unsafe)
    throw new ConnectError(`the parameter ${unsafe} is not supported; use sslmode, sslrootcert, sslcert and sslkey`);
  return { ...own, login, unusedParameters };
}

/** The older switches mean what they mean to the JDBC drivers, of which only MySQL's does not verify by default. */
function sslModeOf(take: (name: string) => string | undefined, isMysql: boolean): Login['sslmode'] {
  const [named, ssl, useSsl, requires, verifies] = [
    'sslmode',
    'ssl',
    'usessl',
    'requiressl',
    'verifyservercertificate',
  ].map(take);
  if (named !== undefined) {
    const mode = sslModes.find((one) => one === (modeAliases.get(named) ?? named));
    if (mode !== undefined) return mode;
    throw new ConnectError(`sslmode must be one of ${sslModes.join(', ')}`);
  }
  const isOn = ssl ?? useSsl;
  if (isOn === 'false') return 'disable';
  if (isOn !== undefined && !isMysql) return 'verify-full';
  if (verifies === 'true') return 'verify-ca';
  return isOn !== undefined || requires === 'true' ? 'require' : 'prefer';
}

export function warnOfUnusedParameters(config: Config, log: ClientLogger): void {
  const parameters = parseUrl(config['connection.url']).unusedParameters;
  if (parameters.length > 0) log.warn({ parameters }, 'these parameters of connection.url have no effect');
}

/** Without `query.timeout.ms`, statements have no time limit. */
export function openDatabase(config: Config, access: 'read' | 'write', signal: AbortSignal): Promise<Database> {
  const address = parseUrl(config['connection.url']);
  if (address.product === 'sqlite') return openSqlite(address.path, access === 'read');
  const login = {
    ...address.login,
    user: address.login.user ?? (config['connection.user'] || config['connection.username']),
    password: address.login.password ?? config['connection.password'],
  };
  const { 'query.timeout.ms': timeoutMs = 0 } = config as Partial<PluginConfig<typeof connectionSettings>>;
  const use = { signal, timeoutMs: Math.max(0, timeoutMs), isReader: access === 'read' };
  if (address.product === 'mysql') return openMysql(login, address.retrievesKey, use);
  return openPostgresql({ ...login, database: login.database || (login.user ?? '') }, address.searchPath, use);
}
