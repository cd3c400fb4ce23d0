import type { Worker } from '../worker/worker.ts';

/** This thread or a worker thread, as its instance sees it. Arguments and results survive a structured clone. */
export type StreamThread = Pick<Worker, 'run' | 'stop' | 'close' | 'query' | 'metrics'>;
