import type { GroupProtocol } from '../swarm/parameters.ts';
import type { Weather } from '../swarm/schedule.ts';
import type { WrongLine } from './wrong-line.ts';

/** A wrong rule: replaces one line of the production code while it is loaded. */
export interface Mutant extends WrongLine {
  /** Row of the failure catalogue and the invariants that must detect it. */
  readonly guard: string;
  /** Seeds with this weather are tried first. */
  readonly weather?: Weather;
  /** Only seeds with authorization enabled can find it. */
  readonly needsAccess?: true;
  /** Only seeds with transactions can find it. */
  readonly needsTransactions?: true;
  /** Seeds whose group uses this protocol are tried first. */
  readonly protocol?: GroupProtocol;
  /**
   * A seed that finds it, and how many seeds were tried until then. Both become invalid when the drawing of parameters
   * or the course of a run changes; then other seeds are tried.
   */
  readonly known?: { readonly seed: number; readonly taken?: number };
  /** Instead of a seed: the test file that finds it, because random faults almost never produce its order of events. */
  readonly test?: string;
  /**
   * Another defence covers this one. `test` must pass with this mutant alone, and fail when `mutant` switches the other
   * defence off as well.
   */
  readonly coveredBy?: { readonly mutant: string; readonly test: string };
}
