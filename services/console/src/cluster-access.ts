import { type Admin, Client, type Producer } from '@naru/client';
import type { Runtime, Timer } from '@naru/runtime';
import type { ClientCredentials } from './security/console-security.ts';

/** Connections are closed after the console has been idle for this long. */
const idleMs = 60_000;
const requestTimeoutMs = 5_000;

/** The SDK clients of one user, which are connected only while they are in use. */
export class ClusterAccess {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers' | 'random' | 'network'>;
  readonly #bootstrapServers: string;
  readonly #credentials: ClientCredentials | undefined;
  #client: Client | undefined;
  #admin: Admin | undefined;
  #producer: Producer | undefined;
  #idle: Timer | undefined;

  constructor(
    runtime: Pick<Runtime, 'clock' | 'timers' | 'random' | 'network'>,
    bootstrapServers: string,
    credentials?: ClientCredentials,
  ) {
    this.#credentials = credentials;
    this.#runtime = runtime;
    this.#bootstrapServers = bootstrapServers;
  }

  get client(): Client {
    return this.#used();
  }

  get admin(): Admin {
    const client = this.#used();
    this.#admin ??= client.admin();
    return this.#admin;
  }

  get producer(): Producer {
    const client = this.#used();
    this.#producer ??= client.producer({ 'delivery.timeout.ms': 10_000, 'max.block.ms': 5_000, 'linger.ms': 0 });
    return this.#producer;
  }

  async close(): Promise<void> {
    this.#idle?.cancel();
    const client = this.#client;
    this.#client = undefined;
    this.#admin = undefined;
    this.#producer = undefined;
    await client?.close({ timeoutMs: 1_000 });
  }

  #used(): Client {
    this.#idle?.cancel();
    this.#idle = this.#runtime.timers.after(idleMs, () => void this.close());
    this.#client ??= new Client({
      'bootstrap.servers': this.#bootstrapServers,
      'client.id': 'naru-console',
      'default.api.timeout.ms': requestTimeoutMs,
      ...(this.#credentials && { sasl: this.#credentials }),
      // Errors are reported in the response.
      logger: false,
      inspects: true,
      runtime: this.#runtime,
    });
    return this.#client;
  }
}
