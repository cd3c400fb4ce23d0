import { require } from '../swarm/violation.ts';

export const copiesTopic = 'copies';
export const copiesGroup = 'copiers';

/** The highest epoch that a producer may receive. The next epoch is reserved for the coordinator. */
const epochMax = 32_766;

/** The two partitions to which a number is copied. */
export function targetsOf(number: number, partitions: number): readonly number[] {
  return [number % partitions, (number + 1) % partitions];
}

interface Copied {
  /** The end of the last transaction whose commit was acknowledged. */
  position: number;
  attempts: number;
  /** By attempt: the outcome of the transaction, as reported to its producer. */
  readonly ends: Map<number, 'commit' | 'abort'>;
}

/**
 * Checks T7, T10, T17 and T20 from the outside, using the responses that copiers receive. A copied value is
 * `COPIER/NUMBER/ATTEMPT`.
 */
export class Copies {
  readonly #copied = new Map<number, Copied>();
  /** By producer id and epoch: the process to which they were assigned. */
  readonly #producers = new Map<string, string>();
  readonly counts = { commits: 0, aborts: 0 };
  readonly #firstAttempt: number;

  constructor(firstAttempt = 0) {
    this.#firstAttempt = firstAttempt;
  }

  #of(copier: number): Copied {
    const known = this.#copied.get(copier) ?? { position: 0, attempts: this.#firstAttempt, ends: new Map() };
    this.#copied.set(copier, known);
    return known;
  }

  positionOf(copier: number): number {
    return this.#of(copier).position;
  }

  /** Returns a unique number for the next transaction. */
  attempt(copier: number): number {
    return this.#of(copier).attempts++;
  }

  /** T10: no two processes have the same producer id and epoch. */
  given(process: string, { id, epoch }: { readonly id: number; readonly epoch: number }): void {
    const name = `${id}/${epoch}`;
    const other = this.#producers.get(name) ?? process;
    this.#producers.set(name, other);
    require(other === process && epoch <= epochMax, 'T10', () => `${process} is given ${name}, which ${other} has`);
  }

  /**
   * Records the end of a transaction. `position` is where the next transaction continues, or undefined after an abort.
   */
  ended(copier: number, attempt: number, position: number | undefined): void {
    const copied = this.#of(copier);
    copied.ends.set(attempt, position === undefined ? 'abort' : 'commit');
    copied.position = Math.max(copied.position, position ?? 0);
    this.counts[position === undefined ? 'aborts' : 'commits']++;
  }

  /** T17: a new process resumes at `offset`. `known` is the position that was known before the process requested it. */
  found(copier: number, offset: number, known: number): void {
    require(offset >= known, 'T17', () => `copier ${copier} continues at ${offset}, but has committed ${known}`);
  }

  /**
   * When no transaction is open, the visible values are exactly the numbers below the committed offset, each once in
   * each of its partitions and in order. `visible` is indexed by partition.
   */
  check(copier: number, offset: number, visible: readonly (readonly string[])[]): void {
    const { position, ends } = this.#of(copier);
    require(offset >= position, 'T17', () => `copier ${copier}: the offset is ${offset}, ${position} was committed`);
    for (const [partition, values] of visible.entries()) {
      const own = values.map((value) => value.split('/').map(Number)).filter(([id]) => id === copier);
      const numbers = own.map(([, number]) => number);
      const expected = Array.from({ length: offset }, (_, number) => number).filter((number) => {
        return targetsOf(number, visible.length).includes(partition);
      });
      require(String(numbers) === String(expected), 'T7', () =>
        `copier ${copier}, partition ${partition}: ${difference(numbers, expected)}; the offset is ${offset}`);
      const aborted = own.find(([, , attempt]) => ends.get(attempt ?? -1) === 'abort');
      require(aborted === undefined, 'T20', () =>
        `partition ${partition}: ${aborted?.join('/')} is visible, and its transaction was aborted`);
    }
  }
}

function difference(found: readonly (number | undefined)[], expected: readonly number[]): string {
  const at = Array.from({ length: found.length + 1 }, (_, i) => i).find((i) => found[i] !== expected[i]) ?? 0;
  return `${found[at] ?? 'nothing'} follows ${found[at - 1] ?? 'nothing'}, expected was ${expected[at] ?? 'nothing'}`;
}
