import type { WorkloadName } from './workloads.ts';
import type { WrongLine } from './wrong-line.ts';

/** A wrong rule: replaces one line of the production code while it is loaded. */
export interface Mutant extends WrongLine {
  /** Row of the failure catalogue and the invariants that must detect it. */
  readonly guard: string;
  /** The random runs that detect it within a few seeds. */
  readonly workload?: WorkloadName;
  /** Instead of a workload: the test file that detects it. */
  readonly test?: string;
  /**
   * Another defence covers this one. `test` must pass with this mutant alone, and fail when `mutant` switches the other
   * defence off as well.
   */
  readonly coveredBy?: { readonly mutant: string; readonly test: string };
}
