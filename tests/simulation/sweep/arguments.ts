import { parseOptions, refuseTogether, UsageError, wholeNumber } from '../../harness/command-line.ts';
import type { RunsWithTransactions } from '../swarm/parameters.ts';
import { limitMsOf } from './task-queue.ts';

export const usage = `npm run sim -- --seeds 1000 [--from 1|code] [--minutes 10] [--workers 2]   play many seeds
npm run sim -- --seed 7 [--trace | --minimise] [--mutant NAME]             play one seed and print its result
   --seeds 1000       number of seeds; default 100, unlimited with --minutes
   --from 1|code      first seed, default 1; code: derived from the code, so that each change of
                      the code plays other seeds, and a failure can be repeated
                      Seeds above 2000000000 have a share group, above 3000000000 a backup, above 4000000000 scheduled
                      records, above 5000000000 slow hosts, and above 6000000000 the operator's procedures. A sweep
                      of lower seeds adds some of each
   --minutes 10       start no new seed after this time
   --workers 2        number of processes, default 2
   --transactions all|some
                      which runs have transactions. Default all. some: a sixth, and more plain records in the others
   --trace            print the faults and what each node logs
   --minimise         find the fewest faults and the shortest time with which the seed still fails
   --mutant NAME      replace a rule of the production code by a wrong one (npm run sim:mutants -- --list)
   --faults 3,17,20   inject only these faults of the seed
   --time 4000        stop injecting faults after this many milliseconds
Exit status 1: an invariant was violated, or the runs proved too little. 2: wrong arguments. 130: interrupted.`;

export interface Sweep {
  readonly kind: 'sweep';
  readonly from: number | 'code';
  /** Infinity: as many as there is time for. */
  readonly seeds: number;
  readonly limitMs: number;
  readonly workers: number;
  readonly transactions: RunsWithTransactions;
}

export interface OneSeed {
  readonly kind: 'one';
  readonly seed: number;
  readonly how: 'play' | 'trace' | 'minimise';
  readonly mutant: string | undefined;
  readonly transactions: RunsWithTransactions;
  /** Ids of the faults to inject; undefined: all. */
  readonly faults: readonly number[] | undefined;
  readonly faultsMs: number | undefined;
}

export type Command = Sweep | OneSeed | { readonly kind: 'help' };

const seedsDefault = 100;

/** Throws a UsageError if they are invalid. */
export function parseArguments(argv: readonly string[]): Command {
  const values = parseOptions(argv, {
    seeds: { type: 'string' },
    from: { type: 'string' },
    minutes: { type: 'string' },
    workers: { type: 'string' },
    seed: { type: 'string' },
    trace: { type: 'boolean' },
    minimise: { type: 'boolean' },
    mutant: { type: 'string' },
    faults: { type: 'string' },
    time: { type: 'string' },
    transactions: { type: 'string' },
    help: { type: 'boolean' },
  });
  if (values.help) return { kind: 'help' };
  const transactions = values.transactions ?? 'all';
  if (transactions !== 'all' && transactions !== 'some') {
    throw new UsageError(`--transactions is all or some, not '${transactions}'`);
  }
  if (values.seed !== undefined) {
    refuseTogether(values, ['seeds', 'from', 'minutes', 'workers'], '--seed plays one seed alone');
    if (values.trace && values.minimise)
      throw new UsageError('--minimise plays many runs, --trace prints a single one');
    return {
      kind: 'one',
      seed: wholeNumber('seed', values.seed, 0),
      how: values.minimise ? 'minimise' : values.trace ? 'trace' : 'play',
      mutant: values.mutant,
      transactions,
      faults: values.faults
        ?.split(',')
        .filter(Boolean)
        .map((id) => wholeNumber('faults', id, 0)),
      faultsMs: values.time === undefined ? undefined : wholeNumber('time', values.time, 0),
    };
  }
  refuseTogether(values, ['trace', 'minimise', 'mutant', 'faults', 'time'], 'which need --seed N');
  return {
    kind: 'sweep',
    from: firstSeedOf(values.from),
    seeds: seedsOf(values),
    limitMs: limitMsOf(values.minutes),
    workers: wholeNumber('workers', values.workers ?? '2'),
    transactions,
  };
}

function firstSeedOf(from = '1'): number | 'code' {
  // 'commit' is an old name for it.
  return from === 'code' || from === 'commit' ? 'code' : wholeNumber('from', from, 0);
}

function seedsOf({ seeds, minutes }: { readonly seeds?: string; readonly minutes?: string }): number {
  if (seeds !== undefined) return wholeNumber('seeds', seeds);
  return minutes === undefined ? seedsDefault : Number.POSITIVE_INFINITY;
}
