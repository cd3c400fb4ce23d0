// The servers on which histories run.
import { type Session, startMysql } from '../database/databases.ts';
import { PostgresServer } from '../database/postgres-server.ts';
import type { ServerProcess } from '../harness/server-process.ts';
import type { Catalog } from './column-types.ts';
import { postgresSame, postgresSameCast } from './comparison.ts';
import type { History } from './history.ts';
import type { Place } from './pipeline.ts';
import { mysqlValues, postgresSetup, postgresValues } from './values.ts';

export interface Site extends AsyncDisposable {
  readonly server: ServerProcess;
  readonly catalog: Catalog;
  /** Prepares the database of a history. */
  prepare(history: History): Promise<Omit<Place, 'registryUrl'>>;
  /** A session that compares has the zone in which the sink writes. */
  connect(history: History, purpose: 'write' | 'compare'): Promise<Session>;
}

/** The passwords of all roles begin with this text. */
export const password = 'pass-of-naru';

/** `product` is `MySQL`, `MariaDB`, or a major version of PostgreSQL. */
export const startSite = (product: string | number): Promise<Site> =>
  typeof product === 'number' ? startPostgresSite(product) : startMysqlSite(product === 'MariaDB');

/** Each history has its own database, with its own publications and time zone. */
async function startPostgresSite(version: number): Promise<Site> {
  const server = await PostgresServer.start(version, {
    ...{ max_connections: 500, max_wal_senders: 150, max_replication_slots: 150 },
    ...{ autovacuum: 'off', jit: 'off' },
  });
  await server.query(`CREATE ROLE reader LOGIN PASSWORD '${password}' IN ROLE pg_read_all_stats`);
  const connect: Site['connect'] = async ({ pipeline }, purpose) => {
    const client = await server.connect(pipeline.name);
    if (purpose === 'compare') await client.query("SET timezone = 'UTC'");
    return {
      query: async (sql) => [await client.query(sql)].flat().at(-1)?.rows ?? [],
      [Symbol.asyncDispose]: () => client.end(),
    };
  };
  return {
    server,
    catalog: { isMysql: false, types: await postgresValues(server, 1, 3) },
    connect,
    async prepare(history) {
      const { name } = history.pipeline;
      await server.query(`CREATE DATABASE ${name}`);
      await using session = await connect(history, 'write');
      await session.query(`CREATE SCHEMA copy; ${postgresSetup}; ${postgresSame}; ${postgresSameCast};
        ALTER DATABASE ${name} SET timezone = '${history.draws.has('seoul') ? 'Asia/Seoul' : 'UTC'}'`);
      const { captureSettings, sqlSettings } = server;
      return {
        captureSettings: { ...captureSettings, 'database.dbname': name },
        sqlSettings: { ...sqlSettings, 'connection.url': String(sqlSettings['connection.url']).replace(/\w+$/, name) },
        reader: { 'connection.user': 'reader' },
      };
    },
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}

async function startMysqlSite(isMariaDb: boolean): Promise<Site> {
  const server = await startMysql(isMariaDb);
  await server.query('SET GLOBAL max_connections = 500');
  return {
    server: server as unknown as ServerProcess,
    // A vector has no literal of text.
    catalog: { isMysql: true, types: (await mysqlValues(server, 1, 3)).filter(({ type }) => !/^vector/.test(type)) },
    // The server has the offset of Seoul. Without that feature, the connectors are told so.
    prepare: async ({ draws }) => ({
      captureSettings: {},
      sqlSettings: { ...server.sqlSettings, ...(!draws.has('seoul') && { 'db.timezone': 'Etc/GMT-9' }) },
      reader: {},
    }),
    async connect({ draws }, purpose) {
      const session = await server.session();
      // The locks of gaps would make the writers wait for each other.
      const isolation = 'SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED';
      await session.query(purpose === 'compare' && draws.has('seoul') ? "SET time_zone = '+00:00'" : isolation);
      return session;
    },
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}
