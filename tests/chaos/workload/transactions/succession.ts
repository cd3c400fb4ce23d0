import { Agent, type AgentOptions } from '../../../harness/faults/agent.ts';
import { delay } from '../../../harness/faults/monotonic.ts';
import type { Dice } from '../../cluster/power-loss.ts';

export interface SuccessionOptions {
  readonly agent: Omit<AgentOptions, 'onMessage'>;
  /** Returns the request for the process with this number. The process responds when it has finished its work. */
  readonly request: (life: number) => object;
  readonly dice: Dice;
  readonly note: (text: string) => void;
  readonly name: string;
  /** The coordinator may fence its producers because their transactions take too long. */
  readonly mayTimeOut: boolean;
}

/** How long a process works before it is replaced, excluding its startup time. */
const lifeMinMs = 1_000;
const lifeSpreadMs = 4_000;
/** How long a frozen process stays frozen while its successor works. */
const frozenMs = 1_500;
const loadTimeoutMs = 60_000;
/** How long a process may need for its first transaction after it has loaded its code. */
const startTimeoutMs = 15_000;
const endTimeoutMs = 20_000;
const lastAttempts = 3;

interface Life {
  readonly agent: Agent;
  /**
   * The process has obtained its producer epochs. If it were frozen before that, it would later legitimately fence its
   * successor.
   */
  isWorking: boolean;
  /** Resolves with the reason why the process exited on its own, or with undefined if it was stopped. */
  readonly ended: Promise<string | undefined>;
}

/**
 * Successive processes with the same transactional ids. Every few seconds, the current process is killed or frozen and
 * a new process replaces it. A frozen process resumes later and must detect that it was fenced.
 */
export class Succession {
  readonly #options: SuccessionOptions;
  readonly #stopping = new AbortController();
  readonly #living = new Set<Agent>();
  readonly #frozen: Promise<void>[] = [];
  readonly #firstLoad = Promise.withResolvers<void>();
  #lives = 0;
  #isSpared = false;
  #isClosed = false;
  #done: Promise<void> | undefined;
  /** The reasons why processes exited although they had not been replaced. */
  readonly unexpectedExits: string[] = [];

  constructor(options: SuccessionOptions) {
    this.#options = options;
  }

  /** Resolves when the first process has loaded its code, or has failed to. */
  start(): Promise<void> {
    this.#done = this.#run();
    return this.#firstLoad.promise;
  }

  /** After this call, a process is replaced only if it exits on its own. */
  spare(): void {
    this.#isSpared = true;
  }

  /** Resolves when the last process has finished its work. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#done;
    await Promise.all(this.#frozen);
  }

  /** Kills all processes immediately. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stopping.abort();
    const living = [...this.#living];
    for (const agent of living) agent.signal('SIGKILL');
    await Promise.all(living.map((agent) => agent.close()));
  }

  async #run(): Promise<void> {
    const { dice, note, name, mayTimeOut } = this.#options;
    while (!this.#stopping.signal.aborted) {
      const life = this.#begin();
      const ended = life.ended.then((reason) => ({ reason }));
      const end = await Promise.race([ended, this.#untilReplaced(life, lifeMinMs + lifeSpreadMs * dice())]);
      if (this.#isClosed) return;
      if (end !== undefined) {
        await this.#dispose(life.agent);
        const reason = end.reason ?? 'it stopped';
        note(`${name} exited unexpectedly: ${reason}`);
        if (!mayTimeOut || !reason.startsWith('ProducerFencedError')) this.unexpectedExits.push(`${name}: ${reason}`);
      } else if (this.#stopping.signal.aborted) {
        if (await this.#finish(life)) return;
      } else if (dice() < 0.5 || !life.isWorking) {
        note(`${name} is killed and replaced`);
        await this.#dispose(life.agent, 'SIGKILL');
      } else {
        note(`${name} is frozen and replaced`);
        life.agent.signal('SIGSTOP');
        this.#frozen.push(this.#thaw(life));
      }
    }
    // If the last process was killed or has failed, another process completes its open transactions.
    for (let attempt = 0; attempt < lastAttempts; attempt++) {
      if (this.#isClosed || (await this.#finish(this.#begin()))) return;
    }
    this.unexpectedExits.push(`${name} could not finish its work`);
  }

  /** Lets the process finish its work. Returns false if it failed. */
  async #finish({ agent, ended }: Life): Promise<boolean> {
    await agent.request({ command: 'stop' }).catch(() => undefined);
    const reason = await Promise.race([ended, delay(endTimeoutMs).then(() => 'it did not stop in time')]);
    await this.#dispose(agent);
    if (reason !== undefined) this.#options.note(`${this.#options.name} failed during its shutdown: ${reason}`);
    return reason === undefined;
  }

  #begin(): Life {
    const agent = new Agent(this.#options.agent);
    this.#living.add(agent);
    const ended = agent.request(this.#options.request(this.#lives++)).then(
      () => undefined,
      (error: Error) => error.message,
    );
    return { agent, ended, isWorking: false };
  }

  async #thaw({ agent, ended }: Life): Promise<void> {
    await delay(frozenMs);
    agent.signal('SIGCONT');
    const reason = await Promise.race([ended, delay(endTimeoutMs).then(() => 'it did not detect that it was fenced')]);
    this.#options.note(`${this.#options.name} resumed and exited: ${reason}`);
    await this.#dispose(agent);
  }

  async #dispose(agent: Agent, signal?: NodeJS.Signals): Promise<void> {
    if (signal !== undefined) agent.signal(signal);
    await agent.close();
    this.#living.delete(agent);
  }

  /** Resolves when the process has worked for this time, or when the succession is stopped. */
  async #untilReplaced(life: Life, timeoutMs: number): Promise<undefined> {
    // Killing a process that is still loading tests nothing, and on a busy machine no successor would get any further.
    const loaded = life.agent.request({ command: 'loaded' }).catch(() => undefined);
    await Promise.race([loaded, this.#untilStopped(loadTimeoutMs)]);
    this.#firstLoad.resolve();
    const working = life.agent.request({ command: 'working' }).then(
      () => {
        life.isWorking = true;
      },
      () => undefined,
    );
    await Promise.race([working, this.#untilStopped(startTimeoutMs)]);
    await this.#untilStopped(timeoutMs);
    while (this.#isSpared && !this.#stopping.signal.aborted) await this.#untilStopped(timeoutMs);
    return undefined;
  }

  /** Resolves after this time, or when the succession is stopped. */
  #untilStopped(timeoutMs: number): Promise<undefined> {
    const { signal } = this.#stopping;
    if (signal.aborted) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      const end = (): void => {
        clearTimeout(timer);
        signal.removeEventListener('abort', end);
        resolve(undefined);
      };
      const timer = setTimeout(end, timeoutMs);
      signal.addEventListener('abort', end);
    });
  }
}
