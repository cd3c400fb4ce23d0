import { EventEmitter, once } from 'node:events';
import { Client, type ClientLogger, ConfigError, IllegalStateError } from '@naru/client';
import { createClientRuntime, Lifetime } from '@naru/client/internal';
import { randomUuid } from '@naru/runtime';
import { prepareTopics } from '../assignment/topics.ts';
import { TopologyError } from '../errors.ts';
import { type Metric, metricsOf } from '../metrics/metric.ts';
import { type QueryHandler, type QueryHandlerOptions, queryHandler } from '../queries/http-handler.ts';
import type { QueryOptions, StoreLocation, StoreView } from '../queries/options.ts';
import { metadataForKey, storeView } from '../queries/store-view.ts';
import type { StateDirectory } from '../stores/engine/state-directory.ts';
import { forThreads, RemoteThread } from '../threads/remote-thread.ts';
import { closeTimeoutMs, type LiveThread, Supervisor } from '../threads/supervisor.ts';
import { topologyOf, withExports } from '../threads/topology-module.ts';
import type { Topology } from '../topology/topology.ts';
import type { RestoreProgress, ThreadContext } from '../worker/thread-context.ts';
import { Worker } from '../worker/worker.ts';
import { keepOpenWindows } from './changelog-retention.ts';
import { lockStateDirectory, startCleanup } from './directory.ts';
import { withDefaultGuarantee } from './guarantee.ts';
import { InstanceStores } from './instance-stores.ts';
import { warnOfMissingOutputs } from './missing-outputs.ts';
import type { StreamsOptions, StreamsProperties } from './options.ts';
import { refuseRenamedTopics } from './renamed-topics.ts';
import { type Settings, settingsOf } from './settings.ts';

/** The lifecycle state of an application. It remains `running` during a rebalance; see `Streams.tasks`. */
export type StreamsState = 'created' | 'starting' | 'running' | 'closed' | 'failed';

/** The ids of the tasks that are assigned to an instance. */
export interface InstanceTasks {
  readonly active: readonly string[];
  readonly standby: readonly string[];
  /** True while the group is assigning tasks or an active task is restoring its stores. */
  readonly isRebalancing: boolean;
}

/** The result of `Streams.health`. */
export interface StreamsHealth {
  /** The state of the application, or `degraded` if it is running and there are `reasons`. */
  readonly status: StreamsState | 'degraded';
  /** The ids of the tasks that hold up this instance. They may belong to other instances. */
  readonly stuckTasks: readonly string[];
  /** Why results are delayed or may be incomplete. */
  readonly reasons: readonly string[];
}

/** The events of an application, with the arguments of their listeners. */
export interface StreamsEvents {
  /** `state` has changed. */
  readonly state: [state: StreamsState, before: StreamsState];
  /** `tasks` may have changed. */
  readonly tasks: [tasks: InstanceTasks];
  /** The restoration of a store has started, progressed or completed. */
  readonly restore: [progress: RestoreProgress];
}

/** Options of `close`. */
export interface StreamsCloseOptions {
  /** The time in milliseconds after which the final commit is abandoned. Default: 30 s. */
  readonly timeoutMs?: number | undefined;
}

/**
 * An application that runs a topology against a cluster. Multiple instances share the work. Stores are kept on disk and
 * backed by changelog topics, from which an instance restores them when it takes over a task.
 */
export class Streams {
  readonly #source: Topology | URL;
  /** The guarantee is final once the topology is known. */
  #settings: Settings;
  readonly #lifetime: Lifetime;
  readonly #runtime: ThreadContext['runtime'];
  readonly #logger: ClientLogger;
  readonly #events = new EventEmitter();
  #stores: InstanceStores | undefined;
  #supervisor: Supervisor | undefined;
  #state: StreamsState = 'created';
  /** Settles when the application has stopped. */
  #ended: Promise<void> = Promise.resolve();

  /** `topology` may be the URL of a module whose default export builds it. It then runs in worker threads. */
  constructor(topology: Topology | URL, options: StreamsOptions | StreamsProperties) {
    const settings = settingsOf(options);
    this.#source = topology;
    this.#settings = settings;
    this.#runtime = settings.client.runtime ?? createClientRuntime();
    this.#lifetime = new Lifetime(this.#runtime.timers);
    this.#logger = new Client(settings.client).logger;
    if (settings.withoutEffect.length > 0)
      this.#logger.warn({ settings: settings.withoutEffect }, 'these settings have no effect');
    if (topology instanceof URL) forThreads(settings);
    else if (!Array.isArray(topology?.nodes))
      throw new TopologyError('Streams requires a topology: pass the result of builder.build()');
    else if (settings.threads === 1) this.#adopt(topology);
    else
      throw new ConfigError(
        "'threads' needs the topology as a module: new Streams(new URL('./topology.ts', import.meta.url), …)",
      );
  }

  /** The lifecycle state of the application. */
  get state(): StreamsState {
    return this.#state;
  }

  /** The tasks that are assigned to this instance. */
  get tasks(): InstanceTasks {
    return {
      active: this.#threads.flatMap(({ status }) => status.active).sort(),
      standby: this.#threads.flatMap(({ status }) => status.standby).sort(),
      isRebalancing: ['starting', 'running'].includes(this.#state) && this.#supervisor?.isRunning !== true,
    };
  }

  /** Reports what delays the results of this instance. It sends no request. */
  health(): StreamsHealth {
    const problems = this.#threads.flatMap(({ status }) => status.problems);
    return {
      status: this.#state === 'running' && problems.length > 0 ? 'degraded' : this.#state,
      stuckTasks: [...new Set(problems.flatMap(({ taskId }) => taskId ?? []))].sort(),
      reasons: [...new Set(problems.map(({ reason }) => reason))],
    };
  }

  /** Registers a listener for an event. */
  on<Event extends keyof StreamsEvents>(event: Event, listener: (...argv: StreamsEvents[Event]) => void): this {
    this.#events.on(event, listener as () => void);
    return this;
  }

  /** Removes a listener. */
  off<Event extends keyof StreamsEvents>(event: Event, listener: (...argv: StreamsEvents[Event]) => void): this {
    this.#events.off(event, listener as () => void);
    return this;
  }

  /**
   * Joins the application's group, and resolves when the tasks of this instance are ready. Throws if topics are
   * missing, if joined topics are not co-partitioned, if a renamed store would start empty, if the application may not
   * use transactions, or if the state directory cannot be used.
   */
  async start(): Promise<void> {
    if (this.#state !== 'created')
      throw new TopologyError(`an application can be started only once; its state is ${this.#state}`);
    this.#become('starting');
    await new Promise<void>((resolve, reject) => {
      this.#ended = this.#run(resolve).catch((error) => {
        this.#become('failed');
        throw error;
      });
      this.#ended.then(resolve, reject);
    });
    // Create a new promise, so that an error without a handler becomes an unhandled rejection.
    this.#ended = this.#ended.then(() => {});
  }

  /**
   * Resolves when the application is closed, or rejects with the error that stopped it. If the rejection is not
   * handled, the process exits, as it does after any unhandled rejection.
   */
  ended(): Promise<void> {
    return this.#ended;
  }

  /** Returns a read-only view of the partitions of a store that this instance hosts. */
  store<K = unknown, V = unknown>(name: string, options?: QueryOptions): StoreView<K, V> {
    return storeView(this.#needStores(), name, options);
  }

  /** Returns the partition of a key in a store, and the instances that host the partition. */
  metadataForKey(store: string, key: unknown): StoreLocation {
    return metadataForKey(this.#needStores(), store, key);
  }

  /** Returns a handler that serves queries over HTTP: `createServer(app.queryHandler()).listen(8080)`. */
  queryHandler(options: QueryHandlerOptions = {}): QueryHandler {
    const onError = (err: unknown): void => this.#logger.warn({ err }, 'query failed');
    return queryHandler(this.#needStores(), { onError, ...options });
  }

  /** Returns the metrics of this instance and its threads, tasks and operators. `prometheusText` formats them. */
  async metrics(): Promise<Metric[]> {
    const values = {
      running: Number(this.#supervisor?.isRunning === true),
      degraded: Number(this.health().status === 'degraded'),
      'alive-stream-threads': this.#threads.length,
      'failed-stream-threads': this.#supervisor?.failedThreads ?? 0,
    };
    const ofThreads = await Promise.all(this.#threads.map(({ thread }) => thread.metrics()));
    return [
      ...metricsOf('stream-metrics', { 'application-id': this.#settings.applicationId }, values),
      ...ofThreads.flat(),
    ];
  }

  /** Commits the processed records and stops this instance, so that other instances can take over its tasks. */
  async close({ timeoutMs = closeTimeoutMs }: StreamsCloseOptions = {}): Promise<void> {
    this.#lifetime.close();
    this.#supervisor?.stop(timeoutMs);
    await this.#ended.catch(() => {});
    if (this.#state !== 'failed') this.#become('closed');
  }

  /**
   * Deletes the local state of this instance, which the next start restores from the changelog topics. Call it before
   * `start` or after `close`. Throws a `StateDirectoryError` if another instance is using the directory.
   */
  cleanUp(): void {
    if (this.#state === 'starting' || this.#state === 'running')
      throw new IllegalStateError(
        'the state cannot be deleted while it is in use: call cleanUp() before start() or after close()',
      );
    const directory = lockStateDirectory(this.#settings, randomUuid(this.#runtime.random), this.#logger);
    try {
      directory.removeAll();
    } finally {
      directory.close();
    }
  }

  /** Same as `close()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  get #threads(): readonly LiveThread[] {
    return [...(this.#supervisor?.live ?? [])];
  }

  #adopt(topology: Topology): void {
    this.#settings = withDefaultGuarantee(this.#settings, topology);
    this.#stores = new InstanceStores(topology, this.#settings, () => this.#threads);
  }

  async #run(onRunning: () => void): Promise<void> {
    const source = this.#source;
    const module = source instanceof URL ? await import(/* webpackIgnore: true */ source.href) : {};
    const topology = source instanceof URL ? await topologyOf(source.href, module) : source;
    if (this.#stores === undefined) this.#adopt(topology);
    const directory = lockStateDirectory(this.#settings, randomUuid(this.#runtime.random), this.#logger);
    try {
      if (!this.#lifetime.isClosing) await this.#prepare(topology, withExports(this.#settings, module));
      if (!this.#lifetime.isClosing) await this.#supervise(topology, directory, onRunning);
    } finally {
      directory.close();
    }
  }

  async #prepare(topology: Topology, settings: Settings): Promise<void> {
    const client = new Client(settings.client);
    const interrupted = once(this.#lifetime.closing, 'abort');
    const prepare = async (): Promise<void> => {
      const admin = client.admin();
      await refuseRenamedTopics(client, admin, topology, settings.applicationId);
      const counts = await prepareTopics(admin, topology, settings.applicationId, settings.replicationFactor);
      this.#stores?.layOut(counts);
      await keepOpenWindows(admin, topology, settings.applicationId, counts, this.#logger);
      await warnOfMissingOutputs(admin, topology, settings, this.#logger);
    };
    // Neither a call nor the close of its connection ends quickly if the broker is silent.
    await Promise.race([prepare(), interrupted]).finally(() => Promise.race([client.close(), interrupted]));
  }

  async #supervise(topology: Topology, directory: StateDirectory, onRunning: () => void): Promise<void> {
    const [source, settings, runtime, logger] = [this.#source, this.#settings, this.#runtime, this.#logger];
    const supervisor = new Supervisor({
      topology,
      settings,
      directory,
      lifetime: this.#lifetime,
      runtime,
      logger,
      createThread: (around) => (source instanceof URL ? new RemoteThread(source, around) : new Worker(around)),
      onRestore: (progress) => this.#emit('restore', progress),
      onChange: () => {
        this.#emit('tasks', this.tasks);
        if (this.#state !== 'starting' || !supervisor.isRunning) return;
        this.#become('running');
        onRunning();
      },
    });
    this.#supervisor = supervisor;
    const assignedTasks = () => (supervisor.isRunning ? [...this.tasks.active, ...this.tasks.standby] : undefined);
    const cleanup = startCleanup({
      directory,
      delayMs: settings.stateCleanupDelay,
      timers: runtime.timers,
      logger,
      assignedTasks,
    });
    await supervisor.run().finally(() => cleanup.cancel());
  }

  #needStores(): InstanceStores {
    if (this.#stores !== undefined) return this.#stores;
    throw new IllegalStateError("the topology's module is not loaded yet: await start() first");
  }

  #become(state: StreamsState): void {
    const before = this.#state;
    this.#state = state;
    if (state !== before) this.#emit('state', state, before);
  }

  #emit<Event extends keyof StreamsEvents>(event: Event, ...argv: StreamsEvents[Event]): void {
    try {
      this.#events.emit(event, ...argv);
    } catch (err) {
      this.#logger.error({ event, err }, 'event listener failed');
    }
  }
}
