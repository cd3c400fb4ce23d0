/**
 * `node bench/publish.ts FILE...`: rewrites the figures of the performance page and of the README, and the chart, from
 * the files that `npm run bench -- --json FILE` has saved. Of two figures with the same name, the later one counts.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { chartOf } from './chart.ts';
import { aimsOf, cellsOf, type Figure, formatValue, type Run } from './report.ts';

const root = join(import.meta.dirname, '..');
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

function replaceFigures(page: string, blocks: readonly string[]): void {
  const path = join(root, page);
  const [before, , after] = readFileSync(path, 'utf8').split(/<!-- (?:end of )?figures -->/);
  if (after === undefined) throw new Error(`${page} has no markers for its figures`);
  writeFileSync(path, [`${before}<!-- figures -->`, ...blocks, `<!-- end of figures -->${after}`].join('\n\n'));
}

function publish(run: Run): void {
  const { cores, cpu, memoryBytes, node } = run.machine;
  const machine = `Measured on ${cores} cores (${cpu}) with ${Math.round(memoryBytes / 2 ** 30)} GiB and Node ${node}.`;
  const table = (figures: readonly Figure[]): string => markdownTable(cellsOf(figures, run.kafka));
  const aimed = run.figures.filter((figure) => aimsOf(figure).length > 0);
  const others = run.figures.filter((figure) => !aimed.includes(figure));
  const further = others.length === 0 ? [] : ['These figures have no aim:', table(others)];
  replaceFigures('docs/concepts/performance.md', [machine, table(aimed), ...further]);

  const headlines = run.figures.flatMap(({ headline, value, kafka = Number.NaN, unit }) =>
    headline === undefined ? [] : [[headline, formatValue(value, unit), formatValue(kafka, unit)]],
  );
  writeFileSync(join(root, chartPath), chartOf(run));
  const image = `![The figures of the following table as bars](${chartPath})`;
  replaceFigures('README.md', [image, markdownTable([['Figure', 'Naru', run.kafka], ...headlines]), machine]);
}

const runs = process.argv.slice(2).map(readRun);
if (runs[0] === undefined) {
  console.error('usage: node bench/publish.ts FILE...');
  process.exit(1);
}
const byName = new Map(runs.flatMap(({ figures }) => figures).map((figure) => [figure.name, figure]));
publish({ ...runs[0], figures: [...byName.values()] });
