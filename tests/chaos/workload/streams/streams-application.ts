import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Agent, type AgentOptions } from '../../../harness/faults/agent.ts';
import { delay } from '../../../harness/faults/monotonic.ts';
import { type ChaosNetwork, client } from '../../../harness/faults/network.ts';
import { waitUntil } from '../../../harness/wait.ts';
import type { Dice } from '../../cluster/power-loss.ts';
import { Instance } from './instance.ts';
import type { ReaderOptions } from './reader-process.ts';
import { describeVariant, instanceOptions, instanceSessionMs, type Variant } from './settings.ts';
import { applicationId, type InstanceFault, requiredFaults, type StreamsHistory } from './streams-history.ts';

export interface StreamsApplicationOptions {
  readonly network: ChaosNetwork;
  readonly directory: string;
  readonly servers: string;
  /** The input, and its number of partitions. */
  readonly topic: string;
  readonly partitions: number;
  readonly variant: Variant;
  readonly dice: Dice;
  readonly note: (text: string) => void;
}

const instanceNames = ['instance-1', 'instance-2', 'instance-3'];
const progressTimeoutMs = 90_000;
/**
 * A fault is injected within this time after a record was processed. The time exceeds the commit interval, so faults
 * hit every phase.
 */
const aimSpreadMs = 700;
const betweenFaultsMaxMs = 3_000;

/**
 * Three instances of an application. The instances are killed, frozen or restarted in turn while they process records.
 */
export class StreamsApplication {
  readonly #options: StreamsApplicationOptions;
  readonly #instances: readonly Instance[];
  /** The instances that are affected by a fault, each with a promise for the end of the fault. */
  readonly #victims = new Map<Instance, Promise<void>>();
  readonly #faults: StreamsHistory['faults'][number][] = [];
  #disturbing: Promise<void> | undefined;
  #reader: Agent | undefined;
  #isCalming = false;
  #isClosed = false;
  /** Descriptions of unexpected exits and of steps that timed out. */
  readonly failures: string[] = [];

  constructor(options: StreamsApplicationOptions) {
    const { servers: bootstrapServers, directory, topic, variant } = options;
    this.#options = options;
    this.#instances = instanceNames.map((name) => {
      const stateDir = join(directory, name);
      const streams = { applicationId, bootstrapServers, ...instanceOptions(variant, name), stateDir };
      const onFailure = (reason: string): void => void this.failures.push(reason);
      return new Instance({ name, topic, streams, onFailure, agent: this.#agentOptions(name) });
    });
  }

  get settings(): string {
    return describeVariant(this.#options.variant);
  }

  get history(): StreamsHistory {
    return {
      records: existsSync(this.#recordsFile) ? JSON.parse(readFileSync(this.#recordsFile, 'utf8')) : undefined,
      isCaching: this.#options.variant.options.cacheMaxBytes !== 0,
      faults: this.#faults,
    };
  }

  /** Resolves when all instances have joined. The faults begin then. */
  async start(): Promise<void> {
    for (const instance of this.#instances) instance.start();
    await this.#awaitStarts();
    this.#disturbing = this.#attempt(this.#disturb());
  }

  /** Resolves when the required faults are over and all instances have joined again. Input must flow until then. */
  async recover(): Promise<void> {
    this.#isCalming = true;
    await this.#disturbing;
    await Promise.all(this.#victims.values());
    await this.#attempt(this.#awaitStarts());
  }

  /** Waits until all input is processed, closes the instances, and reads input and output. */
  async finish(): Promise<void> {
    if (this.#isClosed) return;
    const { servers, topic, partitions } = this.#options;
    const options: ReaderOptions = { servers, topic, partitions, recordsFile: this.#recordsFile };
    const script = new URL('./reader-process.ts', import.meta.url);
    this.#reader = new Agent({ ...this.#agentOptions('reader'), script });
    await this.#attempt(this.#reader.request({ command: 'catch-up', options }));
    this.#options.note('the instances shut down');
    await Promise.all(this.#instances.map((instance) => instance.stop()));
    await this.#attempt(this.#reader.request({ command: 'finish', options }));
    await this.close();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#instances.map((instance) => instance.kill()), this.#reader?.close()]);
  }

  async #disturb(): Promise<void> {
    const { dice } = this.#options;
    const due = [...requiredFaults];
    const kinds: readonly InstanceFault[] = [...requiredFaults, 'restart'];
    const isOver = (): boolean => this.#isCalming && due.length === 0;
    while (!isOver()) {
      await delay(betweenFaultsMaxMs * dice());
      const sinceMs = performance.now();
      const working = (): Instance[] =>
        this.#instances.filter((one) => one.workedMs > sinceMs && !this.#victims.has(one));
      await this.#until('no instance processed a record', () => isOver() || working().length > 0);
      await delay(aimSpreadMs * dice());
      const victim = this.#takeOne(working());
      if (isOver() || victim === undefined) continue;
      const kind = this.#takeOne(due.length > 0 ? due : [...kinds]) as InstanceFault;
      this.#faults.push({ kind, timestamp: Date.now() });
      this.#victims.set(
        victim,
        this.#attempt(this.#hit(victim, kind)).finally(() => this.#victims.delete(victim)),
      );
    }
  }

  async #hit(victim: Instance, kind: InstanceFault): Promise<void> {
    const { dice, note } = this.#options;
    note(`${kind} of ${victim.name}`);
    if (kind === 'freeze') {
      victim.signal('SIGSTOP');
      // The pause usually exceeds the session timeout and often the transaction timeout, so the instance resumes as a
      // zombie.
      await delay(instanceSessionMs * (0.8 + dice()));
      victim.signal('SIGCONT');
    } else {
      await (kind === 'restart' ? victim.stop() : victim.kill());
      if (kind === 'wipe') victim.wipe();
      // The instance restarts either before or after its session expires.
      await delay(instanceSessionMs * (dice() < 0.7 ? 0.1 : 1.2));
      if (!this.#isClosed) victim.start();
    }
    note(`${victim.name} is back`);
  }

  #takeOne<T>(list: T[]): T | undefined {
    return list.splice(Math.floor(this.#options.dice() * list.length), 1)[0];
  }

  #awaitStarts(): Promise<void> {
    return this.#until('an instance did not start', () => this.#instances.every((one) => one.hasStarted || !one.isUp));
  }

  async #until(failure: string, condition: () => boolean): Promise<void> {
    const holds = (): boolean => {
      if (this.#isClosed || (this.#victims.size === 0 && !this.#instances.some((one) => one.isUp)))
        throw new Error('all instances have exited');
      return condition();
    };
    if (!(await waitUntil(holds, progressTimeoutMs))) throw new Error(`${failure} within ${progressTimeoutMs} ms`);
  }

  /** The run continues after a failed step, because the records show the cause. */
  async #attempt(step: Promise<unknown>): Promise<void> {
    await step.catch((error: Error) => this.failures.push(error.message));
  }

  #agentOptions(name: string): Omit<AgentOptions, 'script'> {
    const { network, directory } = this.#options;
    return {
      commandPrefix: network.commandPrefix(client),
      errorFile: join(directory, `${name}.txt`),
      onStarted: (pid) => network.started(client, pid),
    };
  }

  get #recordsFile(): string {
    return join(this.#options.directory, 'streams.json');
  }
}
