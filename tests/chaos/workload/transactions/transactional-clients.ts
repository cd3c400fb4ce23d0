import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Agent } from '../../../harness/faults/agent.ts';
import { delay } from '../../../harness/faults/monotonic.ts';
import { type ChaosNetwork, client } from '../../../harness/faults/network.ts';
import { waitUntil } from '../../../harness/wait.ts';
import type { Dice } from '../../cluster/power-loss.ts';
import type { ProcessOptions } from './client-process.ts';
import type { CopierOptions } from './copier.ts';
import type { ReadersOptions } from './readers.ts';
import { Succession } from './succession.ts';
import { parseLines, type TransactionalRead, type WriterEvent } from './transaction-history.ts';
import type { WriterOptions } from './writer.ts';

export interface TransactionalClientsOptions {
  readonly network: ChaosNetwork;
  readonly directory: string;
  readonly servers: string;
  readonly dice: Dice;
  readonly note: (text: string) => void;
}

export interface TransactionsHistory {
  readonly events: readonly WriterEvent[];
  readonly reads: readonly TransactionalRead[];
  /** Whether the final reads reached the end. */
  readonly isReadToTheEnd: boolean;
}

export const transactionalTopics = { source: 'transfers', copies: 'copies', partitions: 4 } as const;

/** Needed on the brokers, so that the transactions of dead producers end within a run. */
export const transactionalBrokerSettings = {
  'transaction.state.log.num.partitions': '3',
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': '500',
};

/** Longer than a run. */
const longMs = 60_000;
/** The producers of the first process are also fenced by transaction timeouts, and their commits time out early. */
const writers: readonly Pick<WriterOptions, 'transactionalIds' | 'timeoutMs' | 'maxBlockMs'>[] = [
  { transactionalIds: ['a', 'b'], timeoutMs: 4_000, maxBlockMs: 3_000 },
  { transactionalIds: ['c', 'd'], timeoutMs: longMs, maxBlockMs: longMs },
];
const transactionalIds = writers.flatMap((one) => one.transactionalIds);
const commitTimeoutMs = 30_000;
const finishTimeoutMs = 30_000;

/**
 * Two processes that write transactions, one that copies them exactly once, and one that reads everything. The writers
 * and the copier are continually killed or frozen, and replaced.
 */
export class TransactionalClients {
  readonly #options: TransactionalClientsOptions;
  readonly #writers: readonly Succession[];
  readonly #copier: Succession;
  readonly #readers: Agent;
  #isReadToTheEnd = false;

  constructor(options: TransactionalClientsOptions) {
    this.#options = options;
    const { source, copies, partitions } = transactionalTopics;
    this.#writers = writers.map((writer, index) =>
      this.#succession(
        `writer-${index + 1}`,
        'write',
        (life) => ({ ...writer, life, topic: source, partitions }) satisfies WriterOptions,
        writer.timeoutMs < longMs,
      ),
    );
    this.#copier = this.#succession('copier', 'copy', () => ({ from: source, to: copies }) satisfies CopierOptions);
    this.#readers = new Agent(this.#agentOptions);
  }

  /** Resolves when each producer has committed a transaction. */
  async start(): Promise<void> {
    await this.#startReaders();
    await Promise.all([...this.#writers, this.#copier].map((one) => one.start()));
    await this.awaitCommits(0);
  }

  /** Copies and reads what the topics already have. */
  async startWithoutWriters(): Promise<void> {
    await this.#startReaders();
    await this.#copier.start();
  }

  async #startReaders(): Promise<void> {
    const role: ReadersOptions = transactionalTopics;
    await this.#readers.request({ command: 'read', process: this.#processOptions('readers'), role });
  }

  /** Waits until each transactional id has committed a transaction after this time. */
  async awaitCommits(sinceMs: number): Promise<void> {
    const deadline = performance.now() + commitTimeoutMs;
    for (;;) {
      const committed = new Set<string>();
      for (const event of this.#events()) {
        if (event.kind === 'end' && event.outcome === 'committed' && event.atMs > sinceMs) {
          committed.add(event.transaction.split('.')[0] as string);
        }
      }
      const missing = transactionalIds.filter((id) => !committed.has(id));
      if (missing.length === 0) return;
      if (performance.now() > deadline) {
        throw new Error(`${missing.join(', ')} committed nothing within ${commitTimeoutMs} ms`);
      }
      await delay(100);
    }
  }

  /** Gives a slow machine more time for its transactions, up to a limit. */
  async continueUntil(isEnough: (history: TransactionsHistory) => boolean): Promise<void> {
    await waitUntil(() => isEnough(this.history), commitTimeoutMs, 250);
  }

  /** Ends all transactions, waits until every record is read and copied, and reads everything again. */
  async finish(): Promise<void> {
    // On a slow machine, restarts of the copier would use up most of the time limit.
    this.#copier.spare();
    await Promise.all(this.#writers.map((writer) => writer.stop()));
    await this.#readers.request({ command: 'finish', timeoutMs: finishTimeoutMs });
    await this.#copier.stop();
    await this.#readers.request({ command: 'read-again', timeoutMs: finishTimeoutMs });
    this.#isReadToTheEnd = true;
    await this.close();
  }

  async close(): Promise<void> {
    await Promise.all([...this.#writers, this.#copier, this.#readers].map((one) => one.close()));
  }

  /** The reasons why processes exited although they had not been replaced. */
  get failures(): readonly string[] {
    return [...this.#writers, this.#copier].flatMap(({ unexpectedExits }) => unexpectedExits);
  }

  get history(): TransactionsHistory {
    const reads = parseLines<TransactionalRead>(this.#read('readers.jsonl'));
    return { events: this.#events(), reads, isReadToTheEnd: this.#isReadToTheEnd };
  }

  #succession(name: string, command: 'write' | 'copy', role: (life: number) => object, mayTimeOut = false): Succession {
    const { dice, note } = this.#options;
    const request = (life: number): object => ({
      command,
      process: this.#processOptions(`${name}-${life}`),
      role: role(life),
    });
    return new Succession({ agent: this.#agentOptions, request, dice, note, name, mayTimeOut });
  }

  get #agentOptions(): ConstructorParameters<typeof Agent>[0] {
    const { network, directory } = this.#options;
    return {
      script: new URL('./client-process.ts', import.meta.url),
      commandPrefix: network.commandPrefix(client),
      errorFile: join(directory, 'transactions.txt'),
      onStarted: (pid) => network.started(client, pid),
    };
  }

  #processOptions(name: string): ProcessOptions {
    const { servers, directory } = this.#options;
    return { servers, historyFile: join(directory, `${name}.jsonl`) };
  }

  #events(): WriterEvent[] {
    const files = readdirSync(this.#options.directory).filter((name) => /^writer-\d+-\d+\.jsonl$/.test(name));
    return files.flatMap((name) => parseLines<WriterEvent>(this.#read(name)));
  }

  #read(name: string): string {
    return readFileSync(join(this.#options.directory, name), 'utf8');
  }
}
