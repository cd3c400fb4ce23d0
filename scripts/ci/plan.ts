import { parseArgs } from 'node:util';
import { UsageError } from '../../tests/harness/command-line.ts';
import { CheckRecord } from '../checks/record.ts';
import { profiles, type Stage, shardsOf, titleOf } from './profiles.ts';
import { changedSince, isUnknown, stagesFor } from './selection.ts';
import { stageCheck } from './stage-check.ts';

export const usage = `.ci/run [pull-request | nightly | --since COMMIT] [--resume] [--list] [STAGE...]
   --since COMMIT   check the files that differ from this commit, and stop after the first stage that fails
   --resume         skip the stages and shards that the current files have already passed (npm run checks)
   --list           print the stages instead of running them
Exit status 1: a stage failed. 2: wrong arguments. 130: interrupted.`;

export interface Plan {
  readonly action: 'run' | 'list' | 'help';
  readonly stages: readonly Stage[];
  /** Defined if the stages were selected by a change. */
  readonly change: string | undefined;
}

/** Interprets the arguments of `.ci/run`. Throws a UsageError if they are invalid. */
export function planOf(argv: readonly string[]): Plan {
  const { values, positionals } = parse(argv);
  const profile = Object.entries(profiles).find(([name]) => name === positionals[0])?.[1];
  if (profile !== undefined && values.since !== undefined) throw new UsageError('give a profile or --since, not both');
  const changed = values.since === undefined ? undefined : changedSince(values.since);
  const all = changed === undefined ? (profile ?? profiles['pull-request']) : stagesFor(changed);
  const names = positionals.slice(profile === undefined ? 0 : 1);
  const unknown = names.find((name) => !all.flatMap(shardsOf).some((stage) => isNamed(stage, name)));
  if (unknown !== undefined)
    throw new UsageError(`there is no stage '${unknown}', only ${all.map(({ name }) => name).join(', ')}`);
  const record = values.resume ? new CheckRecord() : undefined;
  return {
    action: values.help ? 'help' : values.list ? 'list' : 'run',
    stages: all
      .flatMap(shardsOf)
      .filter(
        (stage) =>
          (names.length === 0 || names.some((name) => isNamed(stage, name))) && !record?.hasPassed(stageCheck(stage)),
      ),
    change: changed && describe(changed),
  };
}

function isNamed(stage: Stage, name: string): boolean {
  return name === stage.name || name === titleOf(stage);
}

interface Arguments {
  readonly values: { since?: string; resume?: boolean; list?: boolean; help?: boolean };
  readonly positionals: readonly string[];
}

function parse(argv: readonly string[]): Arguments {
  const flag = { type: 'boolean' } as const;
  const options = { since: { type: 'string' }, resume: flag, list: flag, help: flag } as const;
  try {
    return parseArgs({ args: [...argv], options, allowPositionals: true });
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}

function describe(changed: readonly string[]): string {
  const unknown = changed.find(isUnknown);
  const reason = unknown === undefined ? '' : ` Everything is selected, because ${unknown} belongs to no area.`;
  return `Changed files: ${changed.length}.${reason}`;
}
