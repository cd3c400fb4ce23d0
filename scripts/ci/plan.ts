import { randomInt } from 'node:crypto';
import {
  parseCommand,
  positiveNumber,
  refuseTogether,
  UsageError,
  wholeNumber,
} from '../../tests/harness/command-line.ts';
import { type Exploration, searches, seedsMax, turnOf } from './exploration.ts';
import { gates, type Stage } from './gates.ts';
import { changedSince } from './git.ts';
import { neededAfterRepair } from './late-repair.ts';
import { root } from './programs.ts';
import { isUnknown, stagesFor } from './selection.ts';

export const usage = `.ci/run [pull-request | [release [--again]] [--since COMMIT]] [--fail-fast] [--list] [STAGE...]
.ci/run explore [--minutes 60] [--seed N] [--list] [SEARCH...]
   --again          also run the stages of a release that have already passed on this commit
   --since COMMIT   check the files that differ from this commit; implies --fail-fast
                    with 'release': keep the results since this commit of the stages that these files do not concern
   --fail-fast      stop after the first stage that fails
   --minutes 60     explore for about this time, or until a search fails
   --seed N         selects the inputs and the order of the searches; by default, a new one
   --list           describe the stages or searches instead of running them
Exit status 1: a stage failed. 2: wrong arguments. 130: interrupted.`;

export interface Plan {
  readonly action: 'run' | 'list' | 'help';
  /** For an exploration, one turn of each search. */
  readonly stages: readonly Stage[];
  readonly exploration?: Exploration;
  /** Defined for the release gate: whether the stages that have passed on this commit are left out. */
  readonly resumes?: boolean;
  /** Defined for the release gate: all stages that the release needs on this commit. */
  readonly needed?: readonly Stage[];
  /** Defined if the stages were selected by a change. */
  readonly change?: string;
  readonly failsFast?: boolean;
}

/** Interprets the arguments of `.ci/run`. Throws a UsageError if they are invalid. */
export function planOf(argv: readonly string[]): Plan {
  const [text, flag] = [{ type: 'string' }, { type: 'boolean' }] as const;
  const options = { since: text, minutes: text, seed: text, again: flag, 'fail-fast': flag, list: flag, help: flag };
  const { values, positionals } = parseCommand(argv, options);
  const action = values.help ? 'help' : values.list ? 'list' : 'run';
  const [first, ...rest] = positionals;
  const gate = Object.entries(gates).find(([name]) => name === first)?.[1];
  if ((first === 'pull-request' || first === 'explore') && values.since !== undefined)
    throw new UsageError(`give '${first}' or --since, not both`);
  if (first === 'explore') {
    const exploration = explorationOf(rest, values);
    return { action, exploration, stages: exploration.searches.map((search) => turnOf(search, exploration.seed)) };
  }
  refuseTogether(values, ['minutes', 'seed'], "only for '.ci/run explore', because a gate always runs whole");
  const failsFast = values['fail-fast'] === true;
  if (gate === gates.release) {
    const needed = values.since === undefined ? gate : neededAfterRepair(values.since);
    return { action, stages: named(needed, rest), needed, resumes: !values.again, failsFast };
  }
  if (gate !== undefined) return { action, stages: named(gate, rest), failsFast };
  if (values.since === undefined) return { action, stages: named(gates['pull-request'], positionals), failsFast };
  const changed = changedSince(values.since, root);
  return { action, stages: named(stagesFor(changed), positionals), change: describe(changed), failsFast: true };
}

function explorationOf(names: readonly string[], values: { seed?: string; minutes?: string }): Exploration {
  const seed = values.seed === undefined ? randomInt(1, seedsMax) : wholeNumber('seed', values.seed);
  const minutes = positiveNumber('minutes', values.minutes ?? '60');
  return { searches: named(searches, names), seed, minutes, runsEach: names.length > 0 };
}

/** Without names, all are selected. `slow` selects every stage whose name begins with `slow-`. */
function named<Item extends { readonly name: string }>(all: readonly Item[], names: readonly string[]): Item[] {
  const known = all.map(({ name }) => name);
  const selects = (name: string, other: string): boolean =>
    known.includes(name) ? other === name : other.startsWith(`${name}-`);
  const unknown = names.find((name) => !known.some((other) => selects(name, other)));
  if (unknown !== undefined) throw new UsageError(`there is no stage '${unknown}', only ${known.join(', ')}`);
  return all.filter((item) => names.length === 0 || names.some((name) => selects(name, item.name)));
}

function describe(changed: readonly string[]): string {
  const unknown = changed.find(isUnknown);
  const reason = unknown === undefined ? '' : ` Everything is selected, because ${unknown} belongs to no area.`;
  return `Changed files: ${changed.length}.${reason}`;
}
