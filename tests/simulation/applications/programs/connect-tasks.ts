/** Runs the tasks of a connector as a worker does, and stops, pauses and restarts them. */
import type { Logger } from '@naru/observability';
import type { Properties } from '../../../../services/connect/src/index.ts';
import type { OffsetStore } from '../../../../services/connect/src/offsets/store.ts';
import type { Supervisor } from '../../../../services/connect/src/tasks/supervisor.ts';
import type { Environment } from '../../../../services/connect/src/worker/environment.ts';
import { type Body, type CallbackOptions, careless, change } from '../callbacks.ts';
import type { Connect } from '../connect-code.ts';
import { ignore, type Program } from '../program.ts';
import { bootstrapServers, session } from '../stage.ts';

const shutdownMs = 3_000;
const pollIntervalMs = 3_000;

/** One task, from its start until the operator stops it. */
export interface Life {
  /** The plugins also close their resources at that moment, so that their calls fail. */
  isStopped: boolean;
}

/** Only a careless program has faults. In the others, one plugin is slow or always has work. */
export type Mood = 'careless' | 'slow' | 'busy';

export class Tasks {
  readonly program: Program;
  readonly connect: Connect;
  readonly mood: Mood;
  /** The plugin that is slow or busy. */
  readonly focus: string;
  readonly traces: string[] = [];
  store!: OffsetStore;
  readonly #running = new Map<number, { readonly supervisor: Supervisor; readonly life: Life }>();
  readonly #log: Logger;
  #environment!: Environment;
  #config!: Properties;
  #pluginsOf!: (life: Life) => Readonly<Record<string, unknown>>;
  #blockedMs = 0;
  #spoilsLeft = 3;

  constructor(program: Program, connector: 'source' | 'sink') {
    this.program = program;
    this.connect = program.sdk.connect;
    const careless = ['careless', ''] as const;
    const focused = [
      ['slow', connector],
      ['busy', connector],
      ['slow', 'converter'],
      ['busy', 'converter'],
      ['busy', 'transform'],
    ] as const;
    [this.mood, this.focus] = program.inTurn([careless, careless, ...focused.flatMap((one) => [careless, one])]);
    const log = (fields: { err?: unknown }, message: string): void =>
      program.note(`  log: ${message}`, ...(fields.err ? [fields.err] : []));
    this.#log = { debug: ignore, info: log, warn: log, error: log } as unknown as Logger;
  }

  /** `pluginsOf` returns the plugins of a task by their file names. */
  async configure(
    settings: Properties,
    config: Properties,
    pluginsOf: (life: Life) => Readonly<Record<string, unknown>>,
  ): Promise<void> {
    const { program, connect } = this;
    const hasFile = !('exactly.once.source.support' in settings) && program.chance(0.6);
    const properties = {
      'bootstrap.servers': bootstrapServers,
      'request.timeout.ms': '2000',
      'consumer.session.timeout.ms': `${session.sessionTimeoutMs}`,
      'consumer.heartbeat.interval.ms': `${session.heartbeatIntervalMs}`,
      'consumer.max.poll.interval.ms': `${pollIntervalMs}`,
      'offset.flush.interval.ms': program.pick(['20', '200', '1000']),
      'offset.storage.topic': 'offsets',
      'offset.storage.partitions': '1',
      'task.shutdown.graceful.timeout.ms': `${shutdownMs}`,
      ...settings,
    };
    this.#config = { name: 'c', 'connector.class': './connector.ts', 'errors.restart.delay.max.ms': '300', ...config };
    this.#pluginsOf = pluginsOf;
    program.note('the connector has', { mood: this.mood, focus: this.focus, hasFile, ...settings, ...config });
    this.#environment = connect.createEnvironment({ properties, groupId: 'workers' }, program.runtime);
    this.store = hasFile
      ? await connect.openFileStore(program.runtime.disk, '/offsets.json')
      : new connect.TopicStore('offsets', this.#environment, this.#log);
    await this.store.read('c');
  }

  start(task = 0): void {
    const { program, connect } = this;
    if (program.isClosing || this.#running.has(task)) return;
    const life = { isStopped: false };
    const own = this.#pluginsOf(life);
    const plugins = { load: async (_: string, name: string) => own[name] ?? connect[name as `${string}Converter`] };
    const environment = { ...this.#environment, plugins } as Environment;
    const onStatus = ({ state, trace }: Supervisor['status']): void => {
      program.note(`  task ${task} is ${state}`, ...(trace ? [trace.split('\n')[0]] : []));
      program.check(!/^TypeError/.test(trace ?? ''), 'errors name their cause', trace);
      if (trace !== undefined) this.traces.push(trace);
      if (state === 'FAILED') void program.sleep(100).then(() => this.restart(task));
    };
    program.note(`task ${task} starts`);
    const supervisor = new connect.Supervisor(
      { connector: 'c', task, taskCount: 2, config: this.#config, isPaused: false, onStatus, onTopic: ignore },
      {
        ...{ environment, store: this.store, log: this.#log, onStopped: ignore },
        run: (spec, host) => connect.runTask(spec, host, environment),
      },
    );
    this.#running.set(task, { supervisor, life });
  }

  async stop(task = 0): Promise<void> {
    const { program } = this;
    const running = this.#running.get(task);
    if (running === undefined) return;
    const nowMs = (): number => program.runtime.clock.monotonicMs() - program.stage.process.blockedMs;
    const startMs = nowMs();
    program.note(`task ${task} is stopped`);
    running.life.isStopped = true;
    await running.supervisor.stop();
    program.check(nowMs() - startMs <= shutdownMs + 100, 'a stop keeps its deadline', nowMs() - startMs);
    if (this.#running.get(task) === running) this.#running.delete(task);
  }

  restart(task = 0): Promise<void> {
    return this.stop(task).then(() => this.start(task));
  }

  /** Runs until the work is finished, or until any moment. */
  async run(isFinished: () => boolean): Promise<void> {
    const { program } = this;
    const pause = async (): Promise<void> => {
      const { supervisor } = this.#running.get(0) ?? {};
      program.note('task 0 is paused');
      supervisor?.setPaused(true);
      await program.sleep(program.moment());
      supervisor?.setPaused(false);
    };
    this.start();
    if (this.mood === 'careless') {
      program.actions.push(
        () => void this.restart(),
        () => void pause(),
      );
      for (const _ of [1, 2]) if (program.chance(0.4)) program.sim.at(program.moment(), () => void program.act());
    }
    if (this.mood === 'careless' && program.chance(0.25)) await program.sleep(50 + program.moment());
    else program.check(await program.until(isFinished), 'the work is finished');
    program.isClosing = true;
    await Promise.all([this.stop(0), this.stop(1)]);
  }

  /** The body of a plugin's function, which may also stop its task. */
  body(name: string, options: CallbackOptions = {}): Body {
    const { RetriableError, DataError } = this.connect;
    const errors = [new RetriableError('busy'), new RetriableError('down'), new DataError('invalid')];
    const carelessness = this.mood === 'careless' ? 1.5 * this.program.carelessness : 0;
    return careless(this.program, name, { isAwaited: true, errors, carelessness, ...options });
  }

  /** Sometimes changes the argument of a plugin's function, and asks for a retry. */
  spoil(plugin: string, argument: unknown): void {
    const { program } = this;
    if (this.mood !== 'careless' || !program.chance(plugin === 'sink' ? 0.2 : 0.02) || this.#spoilsLeft-- <= 0) return;
    program.note(`  the ${plugin} changes its argument, and asks for a retry`);
    program.exercise(plugin, 'retry');
    change(argument, true);
    throw new this.connect.RetriableError('try again');
  }

  /** The time that a plugin takes for one record. A backlog of slow calls lasts longer than the poll interval. */
  work(plugin: string): Promise<void> | undefined {
    const { program } = this;
    if (plugin !== this.focus) return undefined;
    program.exercise(plugin, this.mood === 'slow' ? 'slowness' : 'timers');
    if (this.mood === 'slow') return program.sleep(600);
    if (this.#blockedMs === 0) program.runtime.timers.nextTurn(() => (this.#blockedMs = 0));
    program.stage.process.block(3);
    this.#blockedMs += 3;
    program.check(this.#blockedMs <= 20, 'timers are served during a backlog', this.#blockedMs);
    return undefined;
  }
}
