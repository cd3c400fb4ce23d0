import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as api from '../../../services/connect/src/index.ts';
import type { openFileStore } from '../../../services/connect/src/offsets/file-store.ts';
import type { TopicStore } from '../../../services/connect/src/offsets/topic-store.ts';
import type { runTask } from '../../../services/connect/src/tasks/run-task.ts';
import type { Supervisor } from '../../../services/connect/src/tasks/supervisor.ts';
import type { createEnvironment } from '../../../services/connect/src/worker/environment.ts';

/** The parts of a worker. A whole one imports plugins while it runs, for which simulated time does not wait. */
export type Connect = typeof api & {
  readonly createEnvironment: typeof createEnvironment;
  readonly openFileStore: typeof openFileStore;
  readonly runTask: typeof runTask;
  readonly Supervisor: typeof Supervisor;
  readonly TopicStore: typeof TopicStore;
} & Readonly<Record<`${string}Converter`, api.ConverterPlugin>>;

const modules = [
  ...['index', 'worker/environment', 'offsets/file-store', 'offsets/topic-store', 'tasks/run-task', 'tasks/supervisor'],
  ...['converters/simple', 'converters/header', 'converters/json/converter'],
];

export async function loadConnect(root: string): Promise<Connect> {
  const load = (name: string) => import(pathToFileURL(join(root, 'services/connect/src', `${name}.ts`)).href);
  return Object.assign({}, ...(await Promise.all(modules.map(load))));
}
