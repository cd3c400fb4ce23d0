import { UsageError } from '../../harness/command-line.ts';
import { drawParameters, type Parameters } from '../swarm/parameters.ts';
import { runSeed } from '../swarm/run.ts';
import { RunLog } from '../swarm/run-log.ts';
import type { OneSeed } from './arguments.ts';
import { minimise } from './minimise.ts';

/** Plays a seed once and prints the result. Returns false if an invariant was violated. */
export async function playOnce(options: OneSeed): Promise<boolean> {
  const parameters = parametersOf(options);
  const report = await runSeed(
    parameters,
    new RunLog(options.how === 'trace' ? (line) => console.log(line) : undefined),
  );
  console.log(describe(parameters));
  const { violation: _, traceHash: __, ...counts } = report;
  console.log(`\n${plain(counts)}`);
  if (report.violation !== undefined) console.log(`\nVIOLATION ${report.violation.message}`);
  console.log(`trace hash ${report.traceHash}`);
  return report.violation === undefined;
}

/** Minimises a failing seed and prints the result. Returns false if the seed fails. */
export async function minimiseOne(options: OneSeed): Promise<boolean> {
  const parameters = parametersOf(options);
  const first = await runSeed(parameters);
  if (first.violation === undefined) {
    console.log(`seed ${options.seed} violates no invariant: there is nothing to minimise`);
    return true;
  }
  console.log(first.violation.message);
  const onProgress = (runs: number, found: Parameters): void =>
    console.log(`${runs} runs: ${found.faults.length} faults, ${found.faultsMs} ms: ${commandFor(options, found)}`);
  const found = await minimise({ parameters, report: first }, first.violation.invariant, onProgress);
  console.log(`\n${found.report.violation?.message}\n${describe(found.parameters)}`);
  console.log(`${commandFor(options, found.parameters)} --trace`);
  return false;
}

function parametersOf({ seed, transactions, faults: wanted, faultsMs }: OneSeed): Parameters {
  const drawn = drawParameters(seed, transactions);
  const unknown = wanted?.filter((id) => !drawn.faults.some((fault) => fault.id === id)) ?? [];
  if (unknown.length > 0) {
    throw new UsageError(`seed ${seed} has no faults ${unknown.join(', ')}, only 0 to ${drawn.faults.length - 1}`);
  }
  return {
    ...drawn,
    faultsMs: faultsMs ?? drawn.faultsMs,
    faults: wanted === undefined ? drawn.faults : drawn.faults.filter(({ id }) => wanted.includes(id)),
  };
}

/** One line for each parameter, and for each element of a list. */
function describe({ faults, ...rest }: Parameters): string {
  const lines = Object.entries(rest).flatMap(([name, value]) =>
    Array.isArray(value) ? value.map((one, i) => `${name} ${i + 1}: ${plain(one)}`) : `${name}: ${plain(value)}`,
  );
  const struck = faults.map(({ id, kind, atMs }) => `#${id} ${kind} ${atMs}`);
  return [...lines, `${faults.length} faults, each at its ms: ${struck.join(', ')}`].join('\n');
}

/** Formats an object as `key=value`, nested ones in parentheses. */
function plain(value: unknown): string {
  if (typeof value !== 'object' || value === null) return String(value);
  const entries = Object.entries(value).map(([key, one]) => {
    const text = plain(one);
    return `${key}=${typeof one === 'object' ? `(${text})` : text}`;
  });
  return entries.join(' ');
}

function commandFor({ seed, mutant, transactions }: OneSeed, { faults, faultsMs }: Parameters): string {
  const ids = faults.map(({ id }) => id).join(',');
  const run = `--seed ${seed} --transactions ${transactions}${mutant === undefined ? '' : ` --mutant ${mutant}`}`;
  return `npm run sim -- ${run} --faults ${ids || "''"} --time ${faultsMs}`;
}
