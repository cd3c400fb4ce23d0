import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import type { Redis, RedisOptions } from 'ioredis';
import { ConnectError, RetriableError } from '../../api/errors.ts';
import type { PluginConfig, PluginSettings } from '../../api/plugin.ts';
import { problemOf } from '../../data/values.ts';
import { loadDriver } from '../driver.ts';

export const connectionSettings = {
  'redis.uri': {
    type: 'string',
    isSecret: true,
    refuse: (uri: string) =>
      problemOf(() => parseUri(uri)) ? 'use redis[s]://USER:PASSWORD@HOST:PORT/NUMBER' : undefined,
    doc: 'The server as redis://USER:PASSWORD@HOST:PORT/DATABASE, or rediss:// for TLS. Its parts take precedence.',
  },
  'redis.host': { type: 'string', default: 'localhost', doc: 'The host of the server.' },
  'redis.port': { type: 'int', default: 6379, min: 1, max: 65_535, doc: 'The port of the server.' },
  'redis.database': { type: 'int', default: 0, min: 0, doc: 'The number of the database.' },
  'redis.username': { type: 'string', default: '', doc: 'The user, if it is not the default user.' },
  'redis.password': { type: 'string', isSecret: true, doc: 'The password of the user.' },
  'redis.tls': { type: 'boolean', default: false, doc: 'Whether the connection uses TLS.' },
  'redis.cacert': { type: 'string', doc: 'The PEM file of the trusted CAs. By default, the public CAs are trusted.' },
  'redis.key.cert': { type: 'string', doc: "The PEM file with the client's certificate." },
  'redis.key.file': { type: 'string', doc: "The PEM file with the client's private key." },
  'redis.timeout': { type: 'int', default: 60, min: 1, max: 86_400, doc: 'The time limit of a command, in seconds.' },
  'redis.cluster': {
    type: 'boolean',
    refuse: (isOn: boolean) => (isOn ? 'Redis Cluster is not supported, so use a single server or a proxy' : undefined),
    doc: 'Only false is supported.',
  },
} as const satisfies PluginSettings;

type Config = PluginConfig<typeof connectionSettings>;

const transientReply = /^(LOADING|BUSY|OOM|READONLY|MASTERDOWN|MISCONF|NOREPLICAS|TRYAGAIN|ERR max number)\b/;

/** Connects on demand. The library neither reconnects nor repeats commands, so that the worker decides on retries. */
export class Connection {
  readonly #config: Config;
  readonly #signal: AbortSignal;
  #redis: Redis | undefined;

  constructor(config: Config, signal: AbortSignal) {
    this.#config = config;
    this.#signal = signal;
  }

  /** Reports a missing driver before the first record arrives. */
  async prepare(): Promise<void> {
    await loadDriver('ioredis');
  }

  /** Runs commands. Throws a `RetriableError` if the server is unavailable. */
  async run<T>(commands: (redis: Redis) => Promise<T>): Promise<T> {
    const isConnected = this.#redis?.status === 'ready';
    const redis = isConnected ? (this.#redis as Redis) : await this.#create();
    // The reason for a closed connection, and the failure to select the database, are reported only as events.
    let failure: Error | undefined;
    redis.removeAllListeners('error').on('error', (error) => {
      failure ??= error;
    });
    const close = (): void => this.close();
    this.#signal.throwIfAborted();
    this.#signal.addEventListener('abort', close);
    try {
      if (!isConnected) await redis.connect();
      if (failure !== undefined) throw failure;
      return await commands(redis);
    } catch (error) {
      close();
      this.#signal.throwIfAborted();
      const { name, message } =
        failure ?? (error as { previousErrors?: Error[] }).previousErrors?.[0] ?? (error as Error);
      const isTransient = name !== 'ReplyError' || transientReply.test(message);
      // The library's error is not the cause, because it contains the arguments of the command, such as the password.
      const { host, port } = redis.options;
      throw new (isTransient ? RetriableError : ConnectError)(
        `Redis at ${host}:${port}: ${message || 'cannot connect'}`,
      );
    } finally {
      this.#signal.removeEventListener('abort', close);
    }
  }

  close(): void {
    this.#redis?.disconnect();
    this.#redis = undefined;
  }

  async #create(): Promise<Redis> {
    const { Redis } = await loadDriver<typeof import('ioredis')>('ioredis');
    this.#redis = new Redis(optionsOf(this.#config));
    return this.#redis;
  }
}

function optionsOf(config: Config) {
  const uri = parseUri(config['redis.uri']);
  const host = uri?.host ?? config['redis.host'];
  const [ca, cert, key] = [config['redis.cacert'], config['redis.key.cert'], config['redis.key.file']].map((path) =>
    path ? readFileSync(path) : undefined,
  );
  return {
    host,
    port: Number(uri?.port || config['redis.port']),
    db: Number(uri?.database || config['redis.database']),
    username: uri?.username || config['redis.username'],
    password: uri?.password || config['redis.password'] || '',
    ...(uri?.isTls || config['redis.tls'] ? { tls: { ca, cert, key, servername: isIP(host) ? '' : host } } : {}),
    commandTimeout: config['redis.timeout'] * 1_000,
    protocol: 2,
    lazyConnect: true,
    enableOfflineQueue: false,
    retryStrategy: null,
  } satisfies RedisOptions;
}

function parseUri(uri: string | undefined) {
  if (!uri) return undefined;
  if (!/^rediss?:\/\/[^/?#]+(\/\d*)?$/.test(uri)) throw new ConnectError('the URI is invalid');
  const { protocol, username, password, hostname, port, pathname } = new URL(uri);
  return {
    isTls: protocol === 'rediss:',
    username: decodeURIComponent(username),
    password: decodeURIComponent(password),
    host: hostname.replace(/^\[|\]$/g, ''),
    port,
    database: pathname.slice(1),
  };
}
