import pg from 'pg';
import type { PostgresServer } from '../database/postgres-server.ts';

/** Returns a function that yields a session in a database, and opens another after a restart or a failover. */
export function sessionIn(server: () => PostgresServer, database: string, schema = 'public'): () => Promise<pg.Client> {
  let current: Promise<pg.Client> | undefined;
  const open = async (): Promise<pg.Client> => {
    const { port, sqlSettings } = server();
    const { 'connection.user': user, 'connection.password': password } = sqlSettings;
    const client = new pg.Client({
      host: '127.0.0.1',
      port,
      user,
      password,
      database,
      options: `-c search_path=${schema}`,
    });
    client.on('error', () => {});
    client.on('end', () => {
      current = undefined;
    });
    await client.connect();
    return client;
  };
  return () => (current ??= open());
}
