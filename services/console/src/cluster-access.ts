import { type Admin, Client, type Consumer, type Producer } from '@naru/client';
import { HttpError } from '@naru/http';
import type { Runtime, Timer } from '@naru/runtime';
import type { ClientCredentials } from './security/console-security.ts';

/** Connections are closed after the console has been idle for this long. */
const idleMs = 60_000;
/** The maximum number of idle consumers that are kept for later requests. */
const spareMax = 2;
/** The limits for one user and for all users. */
const consumersMax = 12;
const allConsumersMax = 24;
const requestTimeoutMs = 5_000;

const consumerSettings = {
  'auto.offset.reset': 'earliest',
  'max.poll.records': 1_000,
  'fetch.max.bytes': 16 * 1_048_576,
} as const;

/** The SDK clients of one user, which are connected only while they are in use. */
export class ClusterAccess {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers' | 'random' | 'network'>;
  readonly #bootstrapServers: string;
  readonly #credentials: ClientCredentials | undefined;
  readonly #allConsumers: { count: number };
  readonly #spare: Consumer[] = [];
  #client: Client | undefined;
  #admin: Admin | undefined;
  #producer: Producer | undefined;
  #consumers = 0;
  #idle: Timer | undefined;

  constructor(
    runtime: Pick<Runtime, 'clock' | 'timers' | 'random' | 'network'>,
    bootstrapServers: string,
    credentials?: ClientCredentials,
    allConsumers = { count: 0 },
  ) {
    this.#credentials = credentials;
    this.#allConsumers = allConsumers;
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

  /** Lends a consumer without partitions. */
  async withConsumer<Result>(use: (consumer: Consumer) => Promise<Result>): Promise<Result> {
    const client = this.#used();
    if (this.#consumers >= consumersMax || this.#allConsumers.count >= allConsumersMax) {
      throw new HttpError(
        503,
        `${this.#allConsumers.count} consumers are already in use by this console: close a live view, or use another broker`,
      );
    }
    this.#consumers++;
    this.#allConsumers.count++;
    const consumer = this.#spare.pop() ?? client.consumer(consumerSettings);
    let isIntact = false;
    try {
      const result = await use(consumer);
      isIntact = true;
      return result;
    } finally {
      this.#consumers--;
      this.#allConsumers.count--;
      this.#giveBack(consumer, isIntact && client === this.#client);
    }
  }

  async close(): Promise<void> {
    this.#idle?.cancel();
    const client = this.#client;
    this.#client = undefined;
    this.#admin = undefined;
    this.#producer = undefined;
    this.#spare.length = 0;
    await client?.close({ timeoutMs: 1_000 });
  }

  #giveBack(consumer: Consumer, isIntact: boolean): void {
    if (isIntact && this.#spare.length < spareMax) {
      consumer.assign([]);
      this.#spare.push(consumer);
    } else {
      consumer.close().catch(() => {});
    }
  }

  #used(): Client {
    this.#idle?.cancel();
    this.#idle = this.#runtime.timers.after(idleMs, () => this.#closeIfIdle());
    this.#client ??= new Client({
      'bootstrap.servers': this.#bootstrapServers,
      'client.id': 'naru-console',
      'default.api.timeout.ms': requestTimeoutMs,
      ...(this.#credentials && { sasl: this.#credentials }),
      // Errors are reported in the response.
      logger: false,
      runtime: this.#runtime,
    });
    return this.#client;
  }

  #closeIfIdle(): void {
    if (this.#consumers > 0) this.#used();
    else void this.close();
  }
}
