import { Worker as NodeThread } from 'node:worker_threads';
import type { Timer } from '@naru/runtime';
import { ConnectError } from '../api/errors.ts';
import type { Properties } from '../api/plugin.ts';
import type { Inquiry } from '../plugins/inspection.ts';
import { messageOf, Secrets } from '../plugins/secrets.ts';
import type { TaskHost, TaskRun, TaskSpec } from '../tasks/task.ts';
import type { Environment, WorkerSetup } from '../worker/environment.ts';
import { Channel, type ThreadCalls } from './channel.ts';

/** A thread is stuck after this many unanswered pings. Counting them tolerates a pause of the whole process. */
const missedPingsMax = 4;
/** Node aborts the whole process if one garbage collection takes a thread more than 16 MiB beyond its limit. */
const maxYoungGenerationSizeMb = 24;

/** The threads of isolated connectors. A thread exists while it has work, so a restart loads changed files again. */
export class Threads {
  readonly #setup: WorkerSetup;
  readonly #environment: Environment;
  readonly #program: URL;
  /** The tasks of a connector share a thread, and so do the inspections of the same plugins. */
  readonly #threads = new Map<string, Thread>();
  #lastRun = 0;

  constructor(setup: WorkerSetup, environment: Environment, program: string) {
    this.#setup = setup;
    this.#environment = environment;
    this.#program = new URL(program);
  }

  inspect(inquiry: Inquiry, plugins: readonly string[]): Promise<unknown> {
    const thread = this.#threadOf(`plugins ${plugins}`);
    return thread.use(thread.channel.call('inspect', inquiry)).catch((error) => {
      throw thread.hasFailed ? this.#secretsOf(inquiry.config).error(error) : error;
    });
  }

  run(spec: TaskSpec, host: TaskHost): TaskRun {
    const { runtime, settings } = this.#environment;
    const thread = this.#threadOf(`connector ${spec.connector}`);
    const id = ++this.#lastRun;
    let deadline: Timer | undefined;
    thread.hosts.set(id, host);
    const ended = thread
      .use(thread.channel.call('run', id, spec))
      .catch((error) => ({ error: this.#secretsOf(spec.config).error(error), restart: 'limited' as const }))
      .finally(() => {
        deadline?.cancel();
        thread.hosts.delete(id);
      });
    return {
      ended,
      command: (command) => {
        thread.channel.call('command', id, command).catch(() => {});
        if (command !== 'stop' || !thread.hosts.has(id)) return;
        deadline ??= runtime.timers.after(settings['task.shutdown.graceful.timeout.ms'], () =>
          thread.fail('a task has not stopped within task.shutdown.graceful.timeout.ms'),
        );
      },
    };
  }

  close(): void {
    for (const thread of this.#threads.values()) thread.fail('the worker has stopped');
  }

  #threadOf(name: string): Thread {
    const thread =
      this.#threads.get(name) ??
      new Thread(this.#program, this.#setup, this.#environment, () => this.#threads.delete(name));
    this.#threads.set(name, thread);
    return thread;
  }

  /** The last error of a thread may not have passed the redaction in that thread. */
  #secretsOf(config: Properties): Secrets {
    const secrets = new Secrets(this.#environment.secrets);
    this.#environment.references.resolve(config, secrets);
    return secrets;
  }
}

class Thread {
  readonly channel: Channel<ThreadCalls>;
  readonly hosts = new Map<number, TaskHost>();
  hasFailed = false;
  readonly #thread: NodeThread;
  readonly #environment: Environment;
  #onEnd: (() => void) | undefined;
  #users = 0;
  #missedPings = 0;
  #watchdog: Timer | undefined;

  constructor(program: URL, setup: WorkerSetup, environment: Environment, onEnd: () => void) {
    this.#environment = environment;
    this.#onEnd = onEnd;
    let cause: unknown;
    this.#thread = new NodeThread(program, {
      workerData: { naruConnect: setup },
      resourceLimits: {
        maxOldGenerationSizeMb: environment.settings['isolation.heap.max.mb'],
        maxYoungGenerationSizeMb,
      },
    })
      .on('error', (error) => {
        cause = error;
      })
      // The thread's last messages may arrive after its error, but not after its exit.
      .on('exit', (status) => this.fail(cause ? messageOf(cause) : `it has exited with status ${status}`, cause));
    this.channel = new Channel(this.#thread, {
      host: (run, method, values) => Reflect.apply((this.hosts.get(run) as TaskHost)[method], undefined, values),
    });
    // The time that the thread needs to load the worker's own code does not count.
    this.channel.call('ping').then(
      () => this.#onEnd && this.#watch(),
      () => {},
    );
  }

  /** Keeps the thread until this call and all others have ended. */
  use<T>(call: Promise<T>): Promise<T> {
    this.#users++;
    return call.finally(() => {
      if (--this.#users === 0) this.#terminate();
    });
  }

  fail(reason: string, cause?: unknown): void {
    this.hasFailed = true;
    this.channel.close(new ConnectError(`the connector's thread was terminated: ${reason}`, { cause }));
    this.#terminate();
  }

  #terminate(): void {
    this.#watchdog?.cancel();
    this.#onEnd?.();
    this.#onEnd = undefined;
    void this.#thread.terminate();
  }

  #watch(): void {
    const { runtime, settings } = this.#environment;
    if (this.#missedPings++ === missedPingsMax) {
      this.fail('it was blocked for isolation.stall.timeout.ms, for example by an endless loop');
      return;
    }
    const onAnswer = (): void => {
      this.#missedPings = 0;
    };
    this.channel.call('ping').then(onAnswer, () => {});
    this.#watchdog = runtime.timers.after(settings['isolation.stall.timeout.ms'] / missedPingsMax, () => this.#watch());
  }
}
