import { resolve } from 'node:path';
import {
  inShard,
  parseOptions,
  positiveNumber,
  refuseTogether,
  UsageError,
  wholeNumber,
} from '../harness/command-line.ts';
import type { NetworkKind } from '../harness/faults/network.ts';
import type { Mutant } from '../simulation/mutants/mutant.ts';
import { mutantNamed } from '../simulation/mutants/mutants.ts';
import { type Cell, cells, shortCells, smokeCells } from './cells.ts';
import type { StreamsOverrides } from './workload/streams/settings.ts';

export const usage = `usage: npm run chaos -- [options]

Runs every cell once, unless --short, --cell, --profile, --minutes, --once or --runs is given.

  --short              run a fixed selection of three cells once
  --list               print all cells, or the selected ones, with a description
  --cell NAME          run the cell with this name, or all cells whose names contain it; may be repeated
  --minutes N          start no new cell after N minutes (default 5; nightly 120), and repeat the cells until then
  --once               run every selected cell once, without a time limit
  --runs N             perform N runs, cycling through the selected cells; no time limit unless --minutes sets one
  --profile NAME       smoke (default): one cell of each kind; nightly: all cells
  --shard 2/4          run only every fourth of the selected cells, starting with the second
  --network KIND       namespaces or proxies (default: namespaces if the host permits them)
  --fault-seconds N    duration of a fault (default 6)
  --seed N             seed for the random choices of the faults (default: 1 with --short, otherwise from the clock)
  --mutant NAME        run the nodes with a mutant of the code (npm run sim:mutants -- --list)
  --streams JSON       options for the application of the cells streams/…, such as {"numStandbyReplicas":2}
  --out DIRECTORY      directory for the report and the files of failed runs (default: naru-chaos in the temporary
                       directory, with a number appended while another run uses it)

Exit status 1: an invariant was violated, or nothing ran. 2: invalid arguments. 130: interrupted.
`;

export interface ChaosOptions {
  readonly kind: 'run';
  readonly cells: readonly Cell[];
  /** No run starts after this time. May be infinite. */
  readonly limitMs: number;
  /** The maximum number of runs, which may be infinite. `once` runs each cell one time. */
  readonly runs: number | 'once';
  readonly streams: StreamsOverrides | undefined;
  readonly network: NetworkKind | undefined;
  readonly faultMs: number;
  readonly seed: number | undefined;
  readonly mutant: Mutant | undefined;
  /** Undefined selects the default directory. */
  readonly directory: string | undefined;
}

export type Command =
  | ChaosOptions
  | { readonly kind: 'list'; readonly cells: readonly Cell[] }
  | { readonly kind: 'help' };

const minutesDefault = { smoke: '5', nightly: '120' } as const;

/** Throws a UsageError if the arguments are invalid. */
export function parseArguments(argv: readonly string[]): Command {
  const values = parseOptions(argv, {
    list: { type: 'boolean' },
    help: { type: 'boolean' },
    short: { type: 'boolean' },
    once: { type: 'boolean', default: false },
    cell: { type: 'string', multiple: true },
    minutes: { type: 'string' },
    runs: { type: 'string' },
    streams: { type: 'string' },
    profile: { type: 'string' },
    shard: { type: 'string' },
    network: { type: 'string' },
    'fault-seconds': { type: 'string', default: '6' },
    seed: { type: 'string' },
    mutant: { type: 'string' },
    out: { type: 'string' },
  });
  if (values.help) return { kind: 'help' };
  const profile = oneOf('profile', values.profile, ['smoke', 'nightly']);
  if (values.cell !== undefined && profile !== undefined)
    throw new UsageError('--cell and --profile both choose cells');
  if (values.once && values.minutes !== undefined)
    throw new UsageError('--once has no time limit: it cannot be combined with --minutes');
  if (values.once && values.runs !== undefined) throw new UsageError('--once and --runs both set the number of runs');
  const extent = ['cell', 'profile', 'minutes', 'runs'] as const;
  if (values.short) refuseTogether(values, extent, 'not allowed with --short, which runs a fixed selection');
  const isEverything = !values.short && !values.once && extent.every((option) => values[option] === undefined);
  const named = values.cell ?? (values.short ? shortCells : smokeCells);
  const selected = isEverything || profile === 'nightly' ? cells : [...new Set(named.flatMap(cellsNamed))];
  const chosen = inShard(selected, values.shard);
  if (values.list) return { kind: 'list', cells: chosen };
  const minutes = positiveNumber('minutes', values.minutes ?? minutesDefault[profile ?? 'smoke']);
  const runs = values.runs === undefined ? Number.POSITIVE_INFINITY : wholeNumber('runs', values.runs, 1);
  const isOnce = values.once || values.short || isEverything;
  // With this seed, the storm begins by killing a member and then the group's coordinator.
  const seed = values.seed ?? (values.short ? '1' : undefined);
  const isCounted = isOnce || values.runs !== undefined;
  return {
    kind: 'run',
    cells: chosen,
    runs: isOnce ? 'once' : runs,
    streams: values.streams === undefined ? undefined : streamsOptions(values.streams),
    limitMs: isCounted && values.minutes === undefined ? Number.POSITIVE_INFINITY : minutes * 60_000,
    network: oneOf('network', values.network, ['namespaces', 'proxies']),
    faultMs: 1_000 * positiveNumber('fault-seconds', values['fault-seconds']),
    seed: seed === undefined ? undefined : wholeNumber('seed', seed, 0),
    mutant: values.mutant === undefined ? undefined : mutantNamed(values.mutant),
    directory: values.out === undefined ? undefined : resolve(values.out),
  };
}

/** The cell with this name, or all cells whose names contain it. */
function cellsNamed(name: string): readonly Cell[] {
  const exact = cells.filter((cell) => cell.name === name);
  const found = exact.length > 0 ? exact : cells.filter((cell) => cell.name.includes(name));
  if (name === '' || found.length === 0) {
    throw new UsageError(`no cell matches '${name}'; --list prints the ${cells.length} cells`);
  }
  return found;
}

function streamsOptions(text: string): StreamsOverrides {
  try {
    if (text.trimStart().startsWith('{')) return JSON.parse(text);
  } catch {
    // The message below says what is expected.
  }
  throw new UsageError(`--streams is a JSON object, not '${text}'`);
}

function oneOf<T extends string>(option: string, text: string | undefined, allowed: readonly T[]): T | undefined {
  if (text === undefined || allowed.includes(text as T)) return text as T | undefined;
  throw new UsageError(`--${option} is ${allowed.join(' or ')}, not '${text}'`);
}
