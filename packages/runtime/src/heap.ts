import type { ResidentMemory } from './resident-memory.ts';

/** The part of a process's heap that holds long-lived objects. The process ends when it is exhausted. */
export interface Heap {
  readonly limitBytes: number;
  /** What the last full garbage collection has left. */
  readonly liveBytes: number;
  /** The whole process, of which the heap is a part. */
  readonly resident?: ResidentMemory;
  onCollected(callback: () => void): void;
  /** Collects the garbage if the heap appears to be this full by a measurement that is too old to rely on. */
  refresh(share: number): void;
}

/** The shares of its memory at which a node takes each step. */
export const heapShares = {
  /** It drops what it does not need or can rebuild. */
  spare: 0.5,
  /** It warns. */
  filling: 0.6,
  /** It evicts idle producers, and refuses the new state of the largest owners. */
  tight: 0.75,
  /** It refuses all new state. The garbage collector and the requests in flight need the rest. */
  full: 0.9,
} as const;
