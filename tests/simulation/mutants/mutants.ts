import { UsageError } from '../../harness/command-line.ts';
import { catalogueMutants } from './catalogue-mutants.ts';
import { checkerMutants } from './checker-mutants.ts';
import type { Mutant } from './mutant.ts';

export const mutants: readonly Mutant[] = [...checkerMutants, ...catalogueMutants];

/** Throws a UsageError if there is no such mutant. */
export function mutantNamed(name: string): Mutant {
  const mutant = mutants.find((one) => one.name === name);
  if (mutant === undefined)
    throw new UsageError(`no mutant is called '${name}'; npm run sim:mutants -- --list names them`);
  return mutant;
}

/** Several mutants are applied together when their names are joined with `+`. They must be in different files. */
export function mutantsNamed(names: string): readonly Mutant[] {
  return names.split('+').map(mutantNamed);
}
