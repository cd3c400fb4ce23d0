import { Client, type TopicPartition } from '@naru/client';
import type { Logger, Metrics } from '@naru/observability';
import type { Runtime } from '@naru/runtime';
import type { Connector } from '../api/connector.ts';
import type { BuiltIn, Properties } from '../api/plugin.ts';
import { openFileStore } from '../offsets/file-store.ts';
import { OffsetsApi } from '../offsets/offsets-api.ts';
import type { OffsetStore } from '../offsets/store.ts';
import { TopicStore } from '../offsets/topic-store.ts';
import { clientProblems, readClients } from '../plugins/clients.ts';
import { Form } from '../plugins/form.ts';
import { type Inspections, inspections } from '../plugins/inspection.ts';
import { readConverters } from '../plugins/plan.ts';
import { isUserCode } from '../plugins/user-code.ts';
import { Notes } from '../repairs/notes.ts';
import { runTask } from '../tasks/run-task.ts';
import { Supervisor } from '../tasks/supervisor.ts';
import { transactionalId } from '../tasks/task.ts';
import { registerTaskMetrics } from '../tasks/task-metrics.ts';
import { Threads } from '../threads/threads.ts';
import { createEnvironment, type Environment, type WorkerSetup } from './environment.ts';
import type { Worker } from './worker.ts';

export interface WorkerOptions extends WorkerSetup {
  /** The disk is used only by a standalone worker. */
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** Further connectors, which count as built in and run only in the main thread. */
  readonly connectors?: readonly BuiltIn<Connector>[];
}

const pluginKey = /^(connector\.class|(key|value|header)\.converter|(transforms|predicates)\..+\.type)$/;

/** Does not wait for the brokers. Throws one `ConfigError` for all invalid settings, or for a damaged offsets file. */
export async function createWorker(options: WorkerOptions): Promise<Worker> {
  const { properties, groupId, runtime, logger } = options;
  const environment = createEnvironment(options, runtime, options.connectors);
  await checkSettings(environment, properties, logger);
  const store = await openStore(environment, logger);
  const offsets = new OffsetsApi(store, environment, environment.secrets.logger(logger));
  const { threadProgram } = await import('../threads/thread-main.ts');
  const threads = new Threads({ properties, groupId }, environment, threadProgram);
  const tasks = new Set<Supervisor>();
  registerTaskMetrics(options.metrics, tasks);
  const inspect = <Question extends keyof Inspections>(
    question: Question,
    config: Properties,
    partitions: readonly TopicPartition[] = [],
  ) =>
    (isIsolated(config, environment)
      ? threads.inspect({ question, config, partitions }, userPlugins(config, environment))
      : inspections[question](config, environment, partitions)) as ReturnType<Inspections[Question]>;

  return {
    plugins: () => environment.plugins.list(),
    settingsOf: (plugin) => inspect('settingsOf', { 'connector.class': plugin }),
    validate: (config) => inspect('validate', config),
    taskConfigs: (config) => inspect('taskConfigs', config),
    startTask: (assignment) => {
      const isInThread = isIsolated(assignment.config, environment);
      const task: Supervisor = new Supervisor(assignment, {
        environment,
        store,
        log: logger.child({ connector: assignment.connector, task: assignment.task }),
        run: (spec, host) => (isInThread ? threads.run(spec, host) : runTask(spec, host, environment)),
        onStopped: () => tasks.delete(task),
      });
      tasks.add(task);
      return task;
    },
    describe: (config) => inspect('describe', config),
    notes: (connector) => new Notes(store, connector, runtime.clock),
    tables: (connector) => offsets.tables(connector),
    offsets: async (config) => offsets.read(await inspect('describe', config)),
    alterOffsets: async (config, changes) =>
      offsets.alter(await inspect('describe', config), changes, (partitions) =>
        inspect('forgetOffsets', config, partitions),
      ),
    fence: async (config, taskCount) => {
      const { name, clients } = await inspect('describe', config);
      const client = new Client({ ...environment.connection, runtime, logger: environment.secrets.logger(logger) });
      const fence = (task: number): Promise<void> =>
        client
          .producer({ ...clients.producer, transactionalId: transactionalId(environment, name, task) })
          .initTransactions();
      await Promise.all(Array.from({ length: taskCount }, (_, task) => fence(task))).finally(() => client.close());
    },
    deleted: async (config) => {
      // A connector must be deletable even if its plugin is gone.
      const described = await inspect('describe', config).catch(() => undefined);
      if (described?.leftBehind) logger.warn({ connector: described.name }, described.leftBehind);
    },
    close: async () => {
      await Promise.all([...tasks].map((task) => task.stop()));
      threads.close();
      await store.close();
    },
  };
}

function isIsolated(config: Properties, environment: Environment): boolean {
  const isolation = config.isolation?.trim() || environment.settings.isolation;
  return isolation === 'thread' || (isolation !== 'none' && userPlugins(config, environment).length > 0);
}

function userPlugins(config: Properties, { properties }: Environment): string[] {
  const named = Object.entries({ ...properties, ...config }).filter(([key]) => pluginKey.test(key));
  return named.map(([, name]) => name.trim()).filter(isUserCode);
}

async function checkSettings(environment: Environment, written: Properties, logger: Logger): Promise<void> {
  const { settings, groupId, connection } = environment;
  const form = new Form(written, environment.references, environment.secrets);
  await readConverters(form, environment);
  const problems = clientProblems(connection, 'admin', {});
  for (const { key, message } of problems) form.reject(key, message);
  if (problems.length === 0) readClients(form, environment, '');
  const storage = groupId === undefined ? 'offset.storage.file.filename' : 'offset.storage.topic';
  if (!settings[storage]) form.reject(storage, `'${storage}' is missing: the worker stores source offsets there`);
  if (groupId === undefined && settings['exactly.once.source.support'] === 'enabled') {
    form.reject('exactly.once.source.support', 'transactions need an offsets topic: run a distributed worker');
  }
  const ignored = form.ignoredKeys().filter((key) => /^(\w+\.converter|producer|consumer|admin)\./.test(key));
  form.throwIfInvalid();
  if (ignored.length > 0) logger.warn({ settings: ignored }, 'these settings are unknown or have no effect');
}

async function openStore(environment: Environment, logger: Logger): Promise<OffsetStore> {
  const { settings, groupId, runtime, secrets } = environment;
  if (groupId === undefined) return openFileStore(runtime.disk, settings['offset.storage.file.filename'] as string);
  return new TopicStore(settings['offset.storage.topic'] as string, environment, secrets.logger(logger));
}
