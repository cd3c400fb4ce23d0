import type { Logger, Metrics } from '@naru/observability';
import type { Runtime } from '@naru/runtime';
import type { Properties } from '../api/plugin.ts';
import type { Worker } from './worker.ts';

export interface WorkerOptions {
  /** All settings of the worker as they were written, with `config.providers` and unresolved references. */
  readonly properties: Properties;
  /** The `group.id` of a distributed worker, which stores source offsets in a topic. Undefined if it is standalone. */
  readonly groupId: string | undefined;
  /** The disk is used only by a standalone worker. */
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

/** Does not wait for the brokers. Throws one `ConfigError` for all invalid settings, or for a damaged offsets file. */
export async function createWorker(_options: WorkerOptions): Promise<Worker> {
  throw new Error('tasks cannot be run yet');
}
