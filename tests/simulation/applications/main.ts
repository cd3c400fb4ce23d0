import { resolve } from 'node:path';
import { checkOutRelease } from '../../compatibility/release-code.ts';
import { releases } from '../../compatibility/releases.ts';
import { parseOptions, runCommand, UsageError, wholeNumber } from '../../harness/command-line.ts';
import { kindOf, kinds, loadSdk, runProgram } from './run.ts';

const usage = `usage: npm run sim:applications -- [options]

Runs generated careless applications against a simulated broker, and checks the promises of the SDK.

  --programs N   the number of programs (default 1000)
  --from SEED    the first seed (default 1)
  --seed SEED    runs one program, and prints it
  --stacks       also prints the stacks of unexpected errors
  --kinds A,B    runs only the seeds of these kinds: ${kinds.join(', ')}
  --sdk SOURCE   takes the SDK from a release, such as 0.7.0, or from the directory of an installed checkout
  --reports N    the number of failed programs to print (default 1)`;

await runCommand(async () => {
  const values = parseOptions(process.argv.slice(2), {
    programs: { type: 'string', default: '1000' },
    from: { type: 'string', default: '1' },
    seed: { type: 'string' },
    kinds: { type: 'string', default: kinds.join() },
    sdk: { type: 'string' },
    reports: { type: 'string', default: '1' },
    stacks: { type: 'boolean' },
    help: { type: 'boolean' },
  });
  if (values.help) {
    console.log(usage);
    return 0;
  }
  const selected = values.kinds.split(',');
  if (!selected.every((name) => kinds.some((kind) => kind === name)))
    throw new UsageError(`--kinds takes some of ${kinds.join()}`);
  const release = Object.values(releases).find(({ version }) => version === values.sdk);
  const sdk = await loadSdk(release ? checkOutRelease(release) : values.sdk && resolve(values.sdk));
  const print = async (seed: number): Promise<number> => {
    const { transcript = [], violations } = await runProgram(seed, sdk, values.stacks ? 'stacks' : 'transcript');
    const command = `npm run sim:applications -- --seed ${seed}${values.sdk ? ` --sdk ${values.sdk}` : ''}`;
    console.log([`${kindOf(seed)}: ${command}`, ...transcript, ''].join('\n'));
    return Number(violations.size > 0);
  };
  if (values.seed !== undefined) return print(wholeNumber('seed', values.seed, 0));

  const [count, reports] = [wholeNumber('programs', values.programs), wholeNumber('reports', values.reports, 0)];
  let failed = 0;
  for (let seed = wholeNumber('from', values.from, 0), ran = 0; ran < count; seed++) {
    if (!selected.includes(kindOf(seed))) continue;
    ran++;
    const [violation] = (await runProgram(seed, sdk)).violations;
    if (violation === undefined) continue;
    console.log(`seed ${seed} (${kindOf(seed)}) violates "${violation[0]}": ${violation[1].slice(0, 200)}`);
    if (failed++ < reports) await print(seed);
  }
  console.log(`${count} programs, ${failed} failed`);
  return Number(failed > 0);
});
