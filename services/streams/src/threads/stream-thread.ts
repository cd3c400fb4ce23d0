import type { Worker } from '../worker/worker.ts';

/** The instance's interface to a local or worker thread. Arguments and results can be copied by structured clone. */
export type StreamThread = Pick<Worker, 'run' | 'stop' | 'close' | 'query' | 'metrics'>;
