import { serdes as clientSerdes } from '@naru/client';
import { nullable } from './nullable.ts';
import { sessionWindowed, timeWindowed } from './windowed-serdes.ts';

/** The serdes of the SDK, the serdes for windowed keys, and `nullable`. */
export const serdes = {
  ...clientSerdes,
  /** Wraps a serde for keys or values that may be null. */
  nullable,
  /** Keys of fixed-size windows, in Java's format. */
  timeWindowed,
  /** Keys of session windows, in Java's format. */
  sessionWindowed,
};
