import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { type Delivered, type Delivery, faultsOf } from './delivery.ts';
import type { Running, World } from './world.ts';

const binOfCheckout = join(import.meta.dirname, '..', '..', '..', 'bin');
/** The test stops waiting for the clients after this time without progress. */
const idleMs = 60_000;

interface Event {
  readonly name: string;
  readonly value?: string;
  readonly message?: string;
  readonly partition?: number;
  readonly offset?: number;
}

/** Where the clients run. */
export interface ClientHost extends Pick<World, 'must' | 'start'> {
  /** The folder of the tools, unless they are those of this checkout. */
  readonly bin?: string;
  readonly recordsPerSecond?: number;
}

/** Each load has a topic of its own. */
let topics = 0;

/** The verifiable producer and consumer, which run during an operation on the cluster. */
export class Load {
  readonly #host: ClientHost;
  /** The connection arguments for the tools. */
  readonly #connection: readonly string[];
  readonly #topic: string;
  readonly #acknowledged = new Set<string>();
  readonly #failures: string[] = [];
  readonly #read: Delivered[] = [];
  /** The lines that the clients wrote to standard error. */
  readonly #errorLines: string[] = [];
  readonly #producer: Running;
  readonly #consumer: Running;

  private constructor(host: ClientHost, connection: readonly string[], topic: string) {
    this.#host = host;
    this.#connection = connection;
    this.#topic = topic;
    this.#producer = this.#start('producer', '--throughput', String(host.recordsPerSecond ?? 200));
    this.#consumer = this.#start('consumer', '--group-id', 'live', '--verbose');
    this.#events(this.#producer, ({ name, value, message }) => {
      if (name === 'producer_send_success') this.#acknowledged.add(value as string);
      if (name === 'producer_send_error') this.#failures.push(`${value}: ${message}`);
    });
    this.#events(this.#consumer, (event) => {
      if (event.name === 'record_data') this.#read.push(event as Delivered);
    });
  }

  /** Creates a topic with three replicas and min.insync.replicas=2, and starts the clients. */
  static async start(host: ClientHost, connection: readonly string[]): Promise<Load> {
    const topic = `load-${++topics}`;
    const settings = ['--partitions', '6', '--replication-factor', '3', '--config', 'min.insync.replicas=2'];
    const argv = [...connection, '--create', '--topic', topic, ...settings];
    await host.must(join(host.bin ?? binOfCheckout, 'kafka-topics.sh'), ...argv);
    const load = new Load(host, connection, topic);
    await load.#until(() => load.#read.length > 0, 'the first record');
    return load;
  }

  /** Number of acknowledged writes. */
  get acknowledged(): number {
    return this.#acknowledged.size;
  }

  /**
   * Stops the producer, and stops the consumer once it has received all records. Returns the delivery faults found by
   * that consumer and by a second consumer that reads from the beginning.
   */
  async stop(): Promise<string[]> {
    const before = this.acknowledged;
    await this.#until(() => this.acknowledged > before, 'another acknowledgement');
    await this.#producer.stop();
    const live = await this.#judge(this.#consumer, this.#read);
    const again: Delivered[] = [];
    const consumer = this.#start('consumer', '--group-id', 'afterwards', '--verbose');
    this.#events(consumer, (event) => {
      if (event.name === 'record_data') again.push(event as Delivered);
    });
    const afterwards = await this.#judge(consumer, again);
    return [...live, ...afterwards.map((fault) => `${fault}, from the beginning`)];
  }

  async #judge(consumer: Running, read: readonly Delivered[]): Promise<string[]> {
    const delivery: Delivery = { acknowledged: this.#acknowledged, failures: this.#failures, read };
    // If a value is lost, this wait times out and the verdict reports the loss.
    const hasAll = (): boolean => read.length >= this.#acknowledged.size;
    await this.#until(hasAll, 'the last record', () => read.length).catch(() => {});
    await consumer.stop();
    return faultsOf(delivery);
  }

  #start(client: 'producer' | 'consumer', ...argv: string[]): Running {
    const common = [...this.#connection, '--topic', this.#topic];
    return this.#host.start([
      join(this.#host.bin ?? binOfCheckout, `kafka-verifiable-${client}.sh`),
      ...common,
      ...argv,
    ]);
  }

  #events(client: Running, handle: (event: Event) => void): void {
    const { stdout, stderr } = client.process;
    if (stdout === null || stderr === null) throw new Error('the client has no output');
    createInterface({ input: stdout }).on('line', (line) => handle(JSON.parse(line)));
    createInterface({ input: stderr }).on('line', (line) => this.#errorLines.push(line));
  }

  /** Throws when `progress` has not changed for too long. */
  async #until(isDone: () => boolean, what: string, progress: () => number = () => 0): Promise<void> {
    let last = progress();
    let deadline = performance.now() + idleMs;
    while (!isDone()) {
      if (progress() !== last) {
        last = progress();
        deadline = performance.now() + idleMs;
      }
      if (performance.now() > deadline)
        throw new Error(`timed out waiting for ${what}: ${this.#errorLines.at(-1) ?? 'the clients report no error'}`);
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }
}
