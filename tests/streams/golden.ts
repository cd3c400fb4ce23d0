/**
 * `npm run streams:golden` runs the inputs of the golden files through Apache Kafka Streams and writes the results.
 * With `--check` it writes nothing and exits with 1 if a result differs. `--random SEED` generates new inputs for the
 * files in `golden/random`. `--only PATTERN` selects the files whose paths match. `golden/cached` repeats the cases and
 * some random runs with the record cache. Requires Java and Maven.
 */
import { existsSync } from 'node:fs';
import { cp, mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { runsOf } from './golden-file.ts';
import { withOracle } from './oracle/java.ts';
import { randomRuns } from './random-runs.ts';
import { topologyNamed, topologyNames } from './topologies.ts';

const golden = join(import.meta.dirname, 'golden');
const sources = ['Oracle.java', 'Topologies.java', 'LookupTopologies.java', 'OptionTopologies.java'];
/** The number of random runs of each topology. */
const runsEach = 10;
/** The number of runs of each file that are repeated with the cache. */
const cachedRunsEach = 3;
/** These differ from Java on purpose, as the handwritten files show, or do not depend on the records. */
const withoutRandomRuns: ReadonlySet<string> = new Set([
  'tumbling-emit-on-close',
  'sliding-emit-on-close',
  'session-emit-on-close',
  'punctuate',
  'pattern',
]);

const { values } = parseArgs({
  options: {
    check: { type: 'boolean', default: false },
    random: { type: 'string' },
    only: { type: 'string', default: '' },
  },
});
const only = new RegExp(values.only);
await withOracle(sources, async (directory, java) => {
  const outputs = join(directory, 'outputs');
  await cp(golden, outputs, { recursive: true });
  if (values.random !== undefined) await drawRuns(join(outputs, 'random'), Number(values.random));
  await repeatWithCache(outputs);
  const names = (await filesIn(outputs)).filter((name) => only.test(name));
  await java('Oracle', ...names.map((name) => join(outputs, name)));
  const read = (folder: string, name: string): Promise<string> => readFile(join(folder, name), 'utf8');
  for (const name of names) {
    if (existsSync(join(golden, name)) && (await read(golden, name)) === (await read(outputs, name))) continue;
    console.log(`${values.check ? 'differs' : 'written'}: ${name}`);
    if (values.check) process.exitCode = 1;
    else await cp(join(outputs, name), join(golden, name));
  }
});

async function drawRuns(folder: string, seed: number): Promise<void> {
  for (const name of topologyNames.filter((one) => !withoutRandomRuns.has(one) && only.test(`random/${one}.txt`)))
    await writeFile(join(folder, `${name}.txt`), randomRuns(name, topologyNamed(name), runsEach, seed));
}

async function filesIn(folder: string): Promise<string[]> {
  return (await readdir(folder, { recursive: true })).filter((name) => name.endsWith('.txt'));
}

async function repeatWithCache(folder: string): Promise<void> {
  for (const name of (await filesIn(folder)).filter((one) => !one.startsWith('cached'))) {
    const runs = runsOf(await readFile(join(folder, name), 'utf8')).slice(0, cachedRunsEach);
    const inputs = runs
      .flat()
      .filter((line) => !line.startsWith('#'))
      .join('\n');
    const path = join(folder, 'cached', name);
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, inputs.replace(/^topology .*/gm, '$& cached'));
  }
}
