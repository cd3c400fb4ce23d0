/** Vitest and each of its workers are separate runs, because either can be killed while the other continues. */
import { guardRun } from './run.ts';

guardRun();

/** Vitest requires this export of a global setup file. */
export const setup = guardRun;
