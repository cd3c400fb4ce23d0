import { parseOptions, UsageError, wholeNumber } from '../../harness/command-line.ts';
import { limitMsOf } from '../sweep/task-queue.ts';
import { type Case, machineFaults, orders, outages, roles, storeOutages, volumeFaults } from './cases.ts';
import { damageKinds } from './file-damage.ts';

export const usage = `npm run sim:damage -- [options]    damage each file of one node in each way, and check that nothing is lost
   --role, --outage, --order, --damage, --directories
                      run only cases with one of these values, separated by commas:
                      role    ${roles.join(', ')}
                      outage  ${outages.join(', ')}
                      order   ${orders.join(', ')}
                      damage  ${[...damageKinds, ...machineFaults].join(', ')}
                              with two directories also ${volumeFaults.join(', ')}
                      directories  1, 2 (the data directories of each broker)
   --path PATH        only this file, directory or type of file, as --list prints it
   --match REGEX      only the paths that match
   --covering         only the cases that have failed before, and one case for each pair of file type and damage.
                      Every sweep runs these cases first, and the others in random order
   --sample 200       only the first 200 cases
   --seed 1|code      determines the order of the cases and the mixed damage, default 1; code: derived from the code
   --minutes 10       start no new case after this time
   --workers 2        number of processes, default 2
   --mutant NAME      replace a rule of the production code with a wrong one (npm run sim:mutants -- --list)
   --list             print the selected cases instead of running them
   --verbose          print every failed case, not only the first ones of each kind
   --trace            print the log of each node; the selection must be one case
Exit status 1: a case failed. 2: wrong arguments. 130: interrupted.`;

export type Options = ReturnType<typeof parseArguments>;

/** Throws a UsageError if the arguments are invalid. */
export function parseArguments(argv: readonly string[]) {
  const [text, flag] = [{ type: 'string' }, { type: 'boolean' }] as const;
  const values = parseOptions(argv, {
    ...{ role: text, outage: text, order: text, damage: text, path: text, match: text, directories: text },
    ...{ sample: text, minutes: text, seed: text, workers: text, mutant: text },
    ...{ covering: flag, list: flag, verbose: flag, trace: flag, help: flag },
  });
  const chosenOrders = someOf('order', values.order, orders);
  const damages = someOf('damage', values.damage, [...damageKinds, ...volumeFaults, ...machineFaults]);
  const pattern = patternOf(values.match ?? '');
  return {
    situations: someOf('role', values.role, roles).flatMap((role) =>
      someOf('outage', values.outage, outages).flatMap((outage) =>
        someOf('directories', values.directories, ['1', '2'])
          .map((count) => ({ role, outage, directories: Number(count) }))
          .filter(({ directories }) => role !== 'coordinator' || directories === 1)
          .filter(
            ({ directories }) => !['working', 'aside'].includes(outage) || (role === 'broker' && directories === 1),
          )
          .filter(({ directories }) => role !== 'store' || (storeOutages.includes(outage) && directories === 1))
          .filter(() => role !== 'host' || outage === 'stopped' || outage === 'killed'),
      ),
    ),
    selects: ({ order, damage, path }: Case): boolean =>
      chosenOrders.includes(order) && damages.includes(damage) && path === (values.path ?? path) && pattern.test(path),
    /** An explicitly named path is tested even if another case produces the same disk. */
    path: values.path,
    sample: values.sample === undefined ? Number.POSITIVE_INFINITY : wholeNumber('sample', values.sample),
    seed: values.seed === 'code' ? ('code' as const) : wholeNumber('seed', values.seed ?? '1', 0),
    covering: values.covering === true,
    limitMs: limitMsOf(values.minutes),
    workers: wholeNumber('workers', values.workers ?? '2'),
    mutant: values.mutant,
    list: values.list === true,
    verbose: values.verbose === true,
    trace: values.trace === true,
    help: values.help === true,
  };
}

function someOf<Value extends string>(option: string, text: string | undefined, all: readonly Value[]): Value[] {
  const names = text?.split(',') ?? all;
  const unknown = names.find((name) => !all.includes(name as Value));
  if (unknown !== undefined) throw new UsageError(`--${option} is one of ${all.join(', ')}, not '${unknown}'`);
  return all.filter((value) => names.includes(value));
}

function patternOf(text: string): RegExp {
  try {
    return new RegExp(text);
  } catch (error) {
    throw new UsageError(`--match: ${(error as Error).message}`);
  }
}
