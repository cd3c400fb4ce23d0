import type pg from 'pg';
import { ConnectError } from '../../api/errors.ts';
import { connect, connectTimeoutMs, type Login } from './client.ts';

const pidOf = async (client: pg.Client): Promise<number> =>
  (await client.query('SELECT pg_backend_pid() AS pid')).rows[0].pid;

/**
 * Refuses a pooler that does not pass replication on, and returns a warning for one that shares sessions. It changes no
 * setting, which another application could inherit.
 */
export async function checkPooler(login: Login, signal: AbortSignal): Promise<string | undefined> {
  const clients: pg.Client[] = [];
  const open = async (options?: { readonly replication: 'database' }): Promise<pg.Client> => {
    const client = await connect(login, signal, { ...options, query_timeout: connectTimeoutMs }, []);
    clients.push(client);
    return client;
  };
  const describe = (problems: readonly string[]): string =>
    `${login.host}:${login.port} is a connection pooler that ${problems.join(', and ')}: ` +
    'set database.hostname and database.port to those of the PostgreSQL server itself';
  try {
    const first = await open();
    const pid = await pidOf(first);
    // A pooler invents the process id that it announces at the login.
    if (pid === (first as pg.Client & { readonly processID: number }).processID) return undefined;
    const second = await open();
    // A pool hands out either the session that was used last, or its sessions in turn.
    const isShared = (await pidOf(second)) === pid || (await pidOf(first)) !== pid || (await pidOf(first)) !== pid;
    const problems = isShared ? ["shares sessions, so that its other clients inherit the connector's settings"] : [];
    try {
      await (await open({ replication: 'database' })).query('IDENTIFY_SYSTEM');
    } catch (error) {
      const { code, message } = error as pg.DatabaseError;
      // A pooler either refuses the parameter, or ignores it, which makes the command a syntax error.
      if (code === '42601' || /parameter.*replication/.test(message))
        throw new ConnectError(describe([...problems, 'does not pass replication on']), { cause: error });
      throw error;
    }
    return isShared ? describe(problems) : undefined;
  } finally {
    await Promise.all(clients.map((client) => client.end()));
  }
}
