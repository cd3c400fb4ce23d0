import { rmSync } from 'node:fs';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createLogger, Metrics } from '@naru/observability';
import type { Runtime } from '@naru/runtime';
import { createNodeRuntime } from '@naru/runtime/node';
import type { Connector } from '../api/connector.ts';
import type { Properties } from '../api/plugin.ts';
import { createWorker } from '../worker/create-worker.ts';
import type { RunningTask, TaskAssignment, TaskStatus, Worker } from '../worker/worker.ts';

export interface TestWorkerOptions {
  readonly properties?: Properties;
  /** A simulated runtime lets hours pass quickly. */
  readonly runtime?: Runtime;
  readonly groupId?: string | undefined;
  /** Connectors by the name that `connector.class` uses. */
  readonly connectors?: Readonly<Record<string, Connector>> | undefined;
}

export interface ObservedTask extends RunningTask {
  readonly statuses: readonly TaskStatus[];
  readonly topics: readonly string[];
  status(): TaskStatus | undefined;
}

/** A worker in the calling process, without a herder. */
export interface TestWorker extends AsyncDisposable {
  readonly worker: Worker;
  readonly metrics: Metrics;
  /** The worker's `plugin.path`, which also contains its offsets file. */
  readonly directory: string;
  logs(): string;
  /** Starts one of the connector's tasks, by default the first. */
  start(config: Properties, assignment?: Partial<TaskAssignment>): Promise<ObservedTask>;
}

export async function startTestWorker(options: TestWorkerOptions = {}): Promise<TestWorker> {
  const directory = await mkdtemp(join(tmpdir(), 'naru-worker-'));
  // Simulated time does not wait for the real disk.
  const remove = (): void => rmSync(directory, { recursive: true, force: true });
  const lines: string[] = [];
  const metrics = new Metrics();
  const worker = await createWorker({
    properties: {
      'key.converter': 'StringConverter',
      'value.converter': 'StringConverter',
      'offset.storage.file.filename': join(directory, 'offsets.json'),
      'plugin.path': directory,
      // Only a task that ignores its signal reaches this limit.
      'task.shutdown.graceful.timeout.ms': '60000',
      ...options.properties,
    },
    groupId: options.groupId,
    runtime: options.runtime ?? createNodeRuntime(),
    logger: createLogger({ output: { write: (line) => lines.push(line) } }),
    metrics,
    connectors: Object.entries(options.connectors ?? {}).map(([name, plugin]) => ({
      name,
      aliases: [],
      load: async () => plugin,
    })),
  }).catch((error) => {
    remove();
    throw error;
  });
  const start: TestWorker['start'] = async (config, assignment = {}) => {
    const configs = await worker.taskConfigs(config);
    const statuses: TaskStatus[] = [];
    const topics: string[] = [];
    const task = worker.startTask({
      connector: config.name as string,
      task: 0,
      taskCount: configs.length,
      config: configs[assignment.task ?? 0] as Properties,
      isPaused: false,
      onStatus: (status) => statuses.push(status),
      onTopic: (topic) => topics.push(topic),
      ...assignment,
    });
    return {
      statuses,
      topics,
      status: () => statuses.at(-1),
      setPaused: (isPaused) => task.setPaused(isPaused),
      resetTopics: () => task.resetTopics(),
      stop: () => task.stop(),
    };
  };
  return {
    worker,
    metrics,
    directory,
    start,
    logs: () => lines.join(''),
    [Symbol.asyncDispose]: () => worker.close().finally(remove),
  };
}
