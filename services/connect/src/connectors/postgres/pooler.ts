import type pg from 'pg';
import { ConnectError } from '../../api/errors.ts';
import { connect, connectTimeoutMs, type Login } from './client.ts';

const pidOf = async (client: pg.Client): Promise<number> =>
  (await client.query('SELECT pg_backend_pid() AS pid')).rows[0].pid;

/**
 * Refuses a pooler that cannot serve the connector. It changes no setting, which another application could inherit. A
 * proxy that gives each client a session of its own and passes replication on is as good as the server.
 */
export async function checkPooler(login: Login, signal: AbortSignal): Promise<void> {
  const clients: pg.Client[] = [];
  const open = async (options?: { readonly replication: 'database' }): Promise<pg.Client> => {
    const client = await connect(login, signal, { ...options, query_timeout: connectTimeoutMs }, []);
    clients.push(client);
    return client;
  };
  const refusal = (problem: string, cause?: unknown): ConnectError =>
    new ConnectError(
      `${login.host}:${login.port} is a connection pooler that ${problem}, so it cannot serve change capture: ` +
        'set database.hostname and database.port to those of the PostgreSQL server itself',
      { cause },
    );
  try {
    const first = await open();
    const pid = await pidOf(first);
    // A pooler invents the process id that it announces at the login.
    if (pid === (first as pg.Client & { readonly processID: number }).processID) return;
    const second = await open();
    // A pool hands out either the session that was used last, or its sessions in turn.
    if ((await pidOf(second)) === pid || (await pidOf(first)) !== pid || (await pidOf(first)) !== pid)
      throw refusal('shares sessions between its clients');
    try {
      await (await open({ replication: 'database' })).query('IDENTIFY_SYSTEM');
    } catch (error) {
      const { code, message } = error as pg.DatabaseError;
      // A pooler either refuses the parameter, or ignores it, which makes the command a syntax error.
      if (code === '42601' || /parameter.*replication/.test(message))
        throw refusal('does not pass replication on', error);
      throw error;
    }
  } finally {
    await Promise.all(clients.map((client) => client.end()));
  }
}
