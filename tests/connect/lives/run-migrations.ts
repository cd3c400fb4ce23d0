// Copies databases while the migrations of applications run. README.md describes the flags.
import { basename } from 'node:path';
import { parseArgs } from 'node:util';
import { guardRun } from '../../harness/guardian/run.ts';
import { type MigrationResult, playMigrations, readMigrations } from './application.ts';
import { Copy, formats } from './copy.ts';
import { checkout, Site } from './site.ts';
import { targetProducts } from './targets.ts';

guardRun();

const unattendedShareMin = 0.95;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    formats: { type: 'string', default: formats.join() },
    targets: { type: 'string', default: targetProducts.join() },
    partitions: { type: 'string', default: '1' },
    seed: { type: 'string', default: '1' },
  },
});

function chosen<Name extends string>(list: string, names: readonly Name[]): Name[] {
  const words = list.split(',') as Name[];
  if (words.every((word) => names.includes(word))) return words;
  throw new Error(`${list} is not a list of ${names.join(', ')}`);
}

if (positionals.length === 0) throw new Error('name at least one directory with SQL migrations');
const runs = positionals.flatMap((directory) =>
  chosen(values.formats, formats).flatMap((format) =>
    chosen(values.targets, targetProducts).map((product) => ({
      directory,
      format,
      product,
      migrations: readMigrations(directory),
    })),
  ),
);

await using site = new Site();
await site.start();
await site.startWorkers(checkout, 1);
const rows = await Promise.all(
  runs.map(async ({ directory, format, product, migrations }, i) => {
    const copy = await Copy.create(site, { name: `app${i}`, format, product, partitions: Number(values.partitions) });
    const run = `${basename(directory)}, ${format}, ${product}`;
    const results: MigrationResult[] = [];
    for await (const result of playMigrations(copy, migrations, Number(values.seed))) {
      results.push(result);
      if (result.outcome !== 'unattended')
        console.log(`${run}, ${result.name}: ${result.outcome}\n${result.details.join('\n')}\n`);
    }
    copy.keepJournal();
    return {
      run,
      migrations: migrations.length,
      unattended: results.filter(({ outcome }) => outcome === 'unattended').length,
      repaired: results.filter(({ outcome }) => outcome === 'repaired').length,
      'needed empty tables': results.filter(({ neededEmptyTables }) => neededEmptyTables).length,
      'unfilled tables': [...new Set(results.flatMap(({ unfilled }) => unfilled))].join(),
    };
  }),
);

console.table(rows);
const sum = (column: 'migrations' | 'unattended' | 'repaired'): number =>
  rows.reduce((total, row) => total + row[column], 0);
const share = sum('unattended') / sum('migrations');
const failed = sum('migrations') - sum('unattended') - sum('repaired');
console.log(
  `migrations: ${sum('migrations')}, without an operator: ${sum('unattended')} (${(100 * share).toFixed(1)} %)`,
);
console.log(`repaired by the printed steps: ${sum('repaired')}, failed or not reached: ${failed}`);
process.exitCode = failed === 0 && share >= unattendedShareMin ? 0 : 1;
