import type { Worker } from '../worker/worker.ts';

/** A thread as its instance sees it, be it this one or another. All arguments and results survive a structured clone. */
export type StreamThread = Pick<Worker, 'run' | 'stop' | 'close' | 'query' | 'metrics'>;
