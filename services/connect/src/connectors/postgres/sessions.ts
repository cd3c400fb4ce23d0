// A proxy or a firewall can stop forwarding a connection without closing it.
import type { Socket } from 'node:net';
import type pg from 'pg';
import type { SourceContext } from '../../api/connector.ts';
import { RetriableError } from '../../api/errors.ts';
import { connect, findsRow, isAtWork, isRefusal } from './client.ts';
import { type Config, loginOf } from './settings.ts';

/** Without `row_security`, a policy that hides rows is an error. A missing publication is only a warning. */
const sessionSettings = 'SET row_security = off; SET jit = off; SET client_min_messages = warning';
/** The older versions lack some of these settings. */
const noTimeouts = `SELECT set_config(name, '0', false) FROM pg_settings WHERE name IN
  ('statement_timeout', 'lock_timeout', 'transaction_timeout', 'idle_in_transaction_session_timeout')`;
const backendId = "concat(pid, ' ', extract(epoch FROM backend_start))";
const ownBackend = `SELECT ${backendId} AS id FROM pg_stat_activity WHERE pid = pg_backend_pid()`;
const isWorking = `SELECT FROM pg_stat_activity WHERE ${backendId} = $1 AND ${isAtWork}`;
const terminate = `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE ${backendId} = ANY ($1)`;
const checksPerDeadline = 8;

/** The backends of each connector's last silent task. They can still hold its slot and its locks. */
const abandoned = new Map<string, readonly string[]>();

/** Opens the sessions of a task, and ends the task if one of them waits in vain. */
export class Sessions {
  readonly #context: SourceContext<Config>;
  readonly #fail: (error: Error) => void;
  readonly #backends = new Map<pg.Client, string>();
  #catalog!: pg.Client;
  #turn: Promise<unknown> = Promise.resolve();

  constructor(context: SourceContext<Config>, fail: (error: Error) => void) {
    this.#context = context;
    this.#fail = fail;
  }

  async openCatalog(): Promise<pg.Client> {
    const { connector } = this.#context;
    this.#catalog = await this.#open(sessionSettings);
    if (abandoned.has(connector))
      await this.#catalog.query(terminate, [abandoned.get(connector)]).catch((error) => {
        if (!isRefusal(error)) throw error;
      });
    abandoned.delete(connector);
    return this.#catalog;
  }

  readonly withCatalog = <T>(work: (client: pg.Client) => Promise<T>): Promise<T> => {
    const result = this.#turn.then(() => work(this.#catalog));
    this.#turn = result.catch(() => {});
    return result;
  };

  readonly connect = (options?: { readonly replication: 'database' }): Promise<pg.Client> =>
    this.#open(`${sessionSettings}; ${noTimeouts}`, options);

  async #open(settings: string, options?: { readonly replication: 'database' }): Promise<pg.Client> {
    const client = await connect(loginOf(this.#context.config), this.#context.signal, options);
    this.#watch(client).catch(this.#fail);
    this.#backends.set(client, [await client.query(`${settings}; ${ownBackend}`)].flat().at(-1)?.rows[0]?.id);
    client.once('end', () => this.#backends.delete(client));
    return client;
  }

  /** A session may be silent for as long as the server works for it. The stream asks for a reply every second. */
  async #watch(client: pg.Client): Promise<void> {
    const { clock, config, connector } = this.#context;
    const deadlineMs = config['database.query.timeout.ms'];
    const socket = client.connection.stream as Socket;
    for (let silences = 0, bytes = 0; !socket.destroyed; await clock.sleep(deadlineMs / checksPerDeadline)) {
      const isWaiting = !(client as { readyForQuery?: boolean }).readyForQuery && !socket.isPaused();
      silences = isWaiting && socket.bytesRead === bytes ? silences + 1 : 0;
      bytes = socket.bytesRead;
      // The last check leaves time for an answer that the server has just finished.
      if (silences === checksPerDeadline - 1 && (await this.#isWorking(client))) silences = 0;
      if (silences < checksPerDeadline) continue;
      abandoned.set(connector, [...this.#backends.values()]);
      throw new RetriableError(
        `PostgreSQL has not answered for ${deadlineMs} ms: check the network, or raise database.query.timeout.ms`,
      );
    }
  }

  /** The catalog's session answers for the others, and a new one for it. */
  async #isWorking(client: pg.Client): Promise<boolean> {
    const { config, signal } = this.#context;
    const id = this.#backends.get(client);
    if (id === undefined) return false;
    if (client === this.#catalog) return findsRow(loginOf(config), signal, isWorking, id).catch(() => false);
    return (await this.withCatalog((catalog) => catalog.query(isWorking, [id]))).rowCount === 1;
  }
}
