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
import { cellsOf, type Figure, footnotesOf, type Run } from './report.ts';

const root = join(import.meta.dirname, '..');
const resultsPath = 'docs/reference/benchmarks.md';
const chartPath = 'docs/images/performance.svg';

/** JSON writes NaN, which stands for a figure that was not measured, as null. */
function readRun(path: string): Run {
  const run: Run = JSON.parse(readFileSync(path, 'utf8'), (_, value) => value ?? Number.NaN);
  if (run.scale !== 1) throw new Error(`${path} was measured with --scale ${run.scale}; publish only full sizes`);
  return run;
}

function markdownTable([header = [], ...rows]: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
  return [line(header), `|${'---|'.repeat(header.length)}`, ...rows.map(line)].join('\n');
}

/** Replaces what follows `<!-- figures of NAME -->`. A marker that ends in `: TITLE` gives the figures a heading. */
function replaceFigures(page: string, name: string, blocks: readonly string[]): void {
  const path = join(root, page);
  const text = readFileSync(path, 'utf8');
  const section = new RegExp(`(<!-- figures of ${name}(?:: (.+))? -->)[^]*?(<!-- end of figures -->)`);
  if (!section.test(text)) console.error(`Skipped ${name}: ${page} has no section for it`);
  const fill = (_: string, start: string, title: string | undefined, end: string): string =>
    [start, ...(title === undefined ? [] : [`### ${title}`]), ...blocks, end].join('\n\n');
  writeFileSync(path, text.replace(section, fill));
}

/** Aims, the warm-up and other checkouts help to judge a run, but are no results of the product. */
function resultsOf(figures: readonly Figure[]): Figure[] {
  return figures
    .filter(({ name }) => !/(warm-up|JVM compilers)$/i.test(name))
    .map(({ runs, ...figure }) => {
      const systems = Object.entries(runs ?? {}).filter(([title]) => !title.startsWith('Baseline'));
      return { ...figure, aim: undefined, ...(runs && { runs: Object.fromEntries(systems) }) };
    });
}

function publish(name: string, run: Run): void {
  const { cores, cpu, memoryBytes, node } = run.machine;
  const command = ['npm run bench -- --only', name, ...run.flags].join(' ').replace(/(--baseline) \S+/, '$1 DIRECTORY');
  const machine = `${cores} cores (${cpu}) with ${Math.round(memoryBytes / 2 ** 30)} GiB and Node ${node}`;
  const release = run.version === undefined ? '' : ` with Naru ${run.version}`;
  const source = [`Measured${release} by \`${command}\` on ${machine}.`, ...footnotesOf(run.figures)].join('\n');
  replaceFigures(resultsPath, name, [source, markdownTable(cellsOf(resultsOf(run.figures), run.kafka))]);
  if (name === 'kafka-clients') publishPauses(run.figures);
}

function publishHeadlines(): void {
  const headlines = headlinesOf(readFileSync(join(root, resultsPath), 'utf8'));
  const { peer } = headlines[0]!;
  const rows = headlines.map(rowOf);
  writeFileSync(join(root, chartPath), chartOf(headlines, peer));
  const image = `![The figures of the following table as bars](${chartPath})`;
  replaceFigures('README.md', 'headlines', [image, markdownTable([['Figure', 'Naru', peer], ...rows])]);
}

for (const run of process.argv.slice(2).map(readRun)) {
  for (const [name, figures] of Map.groupBy(run.figures, ({ benchmark }) => String(benchmark)))
    publish(name, { ...run, figures });
}
publishHeadlines();
