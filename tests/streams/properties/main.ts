import { parseOptions, runCommand, wholeNumber } from '../../harness/command-line.ts';
import { check } from './check.ts';
import { hasDefinition } from './definitions.ts';
import { checkDistributed } from './distributed.ts';
import { caseOf } from './generate.ts';
import { compareWithJava } from './java.ts';
import { report } from './shrink.ts';

const usage = `usage: node tests/streams/properties/main.ts [options]

Runs generated topologies, and compares their results with the definitions and between schedules.

  --seeds N      the number of seeds (default 20000)
  --from SEED    the first seed (default 1)
  --reports N    the number of failures to print (default 5)
  --distributed  run them with several partitions, instances and faults instead, which takes a second for each seed
  --java         compare with Kafka Streams instead, which needs Java and Maven`;

await runCommand(async () => {
  const values = parseOptions(process.argv.slice(2), {
    seeds: { type: 'string', default: '20000' },
    from: { type: 'string', default: '1' },
    reports: { type: 'string', default: '5' },
    distributed: { type: 'boolean' },
    java: { type: 'boolean' },
    help: { type: 'boolean' },
  });
  if (values.help) {
    console.log(usage);
    return 0;
  }
  const [from, reports] = [wholeNumber('from', values.from), wholeNumber('reports', values.reports, 0)];
  const seeds = Array.from({ length: wholeNumber('seeds', values.seeds) }, (_, i) => from + i);
  if (values.java) {
    const { compared, differences } = await compareWithJava(seeds);
    for (const difference of differences.slice(0, reports)) console.log(`${difference}\n`);
    console.log(`${seeds.length} seeds, ${compared} without a known deviation, ${differences.length} failed`);
    return Number(differences.length > 0);
  }
  let [defined, failed] = [0, 0];
  if (values.distributed) {
    for (const seed of seeds) {
      const difference = await checkDistributed(seed);
      if (difference !== undefined && failed++ < reports) console.log(`seed ${seed}: ${difference}\n`);
    }
    console.log(`${seeds.length} seeds, ${failed} failed`);
    return Number(failed > 0);
  }
  for (const seed of seeds) {
    const given = caseOf(seed);
    const failure = check(given);
    if (hasDefinition(given)) defined++;
    if (failure !== undefined && failed++ < reports) console.log(`seed ${seed}: ${report(given, failure)}\n`);
  }
  console.log(`${seeds.length} seeds, ${defined} with a definition, ${failed} failed`);
  return Number(failed > 0);
});
