/**
 * `node bench/publish.ts [FILE...]`: publishes the files that `npm run bench -- --json FILE` has saved. Each benchmark
 * in them replaces its section of the page of results, from which the README's figures and the chart are then
 * selected. Without a file, only the README and the chart are written.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { chartOf } from './chart.ts';
import { headlinesOf, rowOf } from './headlines.ts';
import { publishPauses } from './kafka-clients/recipe.ts';
import { footnotesOf, type Run } from './report.ts';
import { markdownTable, tablesOf } from './tables.ts';

const root = join(import.meta.dirname, '..');
const resultsPath = 'docs/reference/benchmarks.md';
const chartPath = 'docs/images/performance.svg';

/** JSON writes NaN, which stands for a figure that was not measured, as null. */
function readRun(path: string): Run {
  const run: Run = JSON.parse(readFileSync(path, 'utf8'), (_, value) => value ?? Number.NaN);
  if (run.scale !== 1) throw new Error(`${path} was measured with --scale ${run.scale}; publish only full sizes`);
  return run;
}

/** Replaces what follows `<!-- figures of NAME -->`. A marker that ends in `: TITLE` gives the figures a heading. */
function replaceFigures(page: string, name: string, blocks: readonly string[]): void {
  const path = join(root, page);
  const section = new RegExp(`(<!-- figures of ${name}(?:: (.+))? -->)[^]*?(<!-- end of figures -->)`);
  const fill = (_: string, start: string, title: string | undefined, end: string): string =>
    [start, ...(title === undefined ? [] : [`### ${title}`]), ...blocks, end].join('\n\n');
  writeFileSync(path, readFileSync(path, 'utf8').replace(section, fill));
}

/** A section may have several benchmarks, which one run must have measured. */
function publish(run: Run): void {
  const sections = readFileSync(join(root, resultsPath), 'utf8').match(/(?<=<!-- figures of )[\w,-]+/g) ?? [];
  const measured = new Set(run.figures.map(({ benchmark }) => String(benchmark)));
  const published = new Set<string>();
  for (const section of sections) {
    const names = section.split(',');
    if (!names.every((name) => measured.has(name))) continue;
    const figures = names.flatMap((name) => run.figures.filter(({ benchmark }) => benchmark === name));
    publishSection(section, { ...run, figures });
    for (const name of names) published.add(name);
  }
  for (const name of measured.difference(published)) {
    const section = sections.find((each) => each.split(',').includes(name));
    console.error(
      `Skipped ${name}: ${section ? `its section needs --only ${section}` : 'it has no generated section'}`,
    );
  }
}

function publishSection(name: string, run: Run): void {
  const { cores, cpu, memoryBytes, node } = run.machine;
  const command = ['npm run bench -- --only', name, ...run.flags].join(' ').replace(/(--baseline) \S+/, '$1 DIRECTORY');
  const machine = `${cores} cores (${cpu}) with ${Math.round(memoryBytes / 2 ** 30)} GiB and Node ${node}`;
  const release = run.version === undefined ? '' : ` with Naru ${run.version}`;
  const source = [`Measured${release} by \`${command}\` on ${machine}.`, ...footnotesOf(run.figures)].join('\n');
  replaceFigures(resultsPath, name, [source, ...tablesOf(name, run.figures, run.kafka).map(markdownTable)]);
  if (name === 'kafka-clients') publishPauses(run.figures);
}

function publishHeadlines(): void {
  const headlines = headlinesOf(readFileSync(join(root, resultsPath), 'utf8'));
  const peer = headlines[0]!.peer.replace(/,.*/, '');
  const header = ['Figure', `Naru ${headlines[0]!.release}`, peer];
  writeFileSync(join(root, chartPath), chartOf(headlines, peer));
  replaceFigures('README.md', 'headlines', [markdownTable([header, ...headlines.map(rowOf)])]);
}

for (const run of process.argv.slice(2).map(readRun)) publish(run);
publishHeadlines();
