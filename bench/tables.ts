/** The tables on the page of results. They are shorter than those that a run prints. */

import { cellsOf, type Figure, formatNumber, median } from './report.ts';

type Table = readonly (readonly string[])[];

const requestsMax = 8;
const surveyRowsMax = 40;
const asides = /^limit: |(warm-up|JVM compilers|: main threads? .*)$/i;

export function markdownTable([header = [], ...rows]: Table): string {
  const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
  return [line(header), `|${'---|'.repeat(header.length)}`, ...rows.map(line)].join('\n');
}

export function tablesOf(benchmark: string, figures: readonly Figure[], kafkaName: string): Table[] {
  const results = resultsOf(figures);
  if (benchmark === 'bad-host' || benchmark === 'full-load') return tablesByCase(results);
  if (benchmark === 'survey') {
    const { rows = [], summary = [] } = Object.groupBy(results, ({ unit }) => (unit === '/s' ? 'rows' : 'summary'));
    return [summary, rows.slice(0, surveyRowsMax)].map((own) => cellsOf(own, kafkaName));
  }
  // The figures of `requests` begin with the longest block, and end with two that summarize all cases.
  if (benchmark === 'requests') results.splice(requestsMax, results.length - requestsMax - 2);
  return [cellsOf(results, kafkaName)];
}

/** Aims, the warm-up, the machine's limits and other checkouts help to judge a run, but are not published. */
function resultsOf(figures: readonly Figure[]): Figure[] {
  const names = new Set(figures.map(({ name }) => name));
  const repeatsAcknowledged = (name: string): boolean =>
    name.endsWith(': consumed') && names.has(name.replace(/consumed$/, 'acknowledged'));
  return figures
    .filter(({ name }) => !asides.test(name) && !repeatsAcknowledged(name))
    .map(({ runs, ...figure }) => {
      const systems = Object.entries(runs ?? {}).filter(([title]) => !title.startsWith('Baseline'));
      return { ...figure, aim: undefined, ...(runs && { runs: Object.fromEntries(systems) }) };
    });
}

/** A row for each case and system, and a column for each figure. Cases that share no figure get separate tables. */
function tablesByCase(figures: readonly Figure[]): Table[] {
  const labelOf = ({ name, unit }: Figure): string => `${name.split(': ')[1]} (${unit})`;
  const cases = [...Map.groupBy(figures, ({ name }) => name.split(': ')[0] ?? '')];
  const kinds = Map.groupBy(cases, ([, own]) => own.some(({ unit }) => unit === 'changes'));
  return Array.from(kinds.values(), (kind) => {
    const labels = [...new Set(kind.flatMap(([, own]) => own.map(labelOf)))];
    const rows = kind.flatMap(([title, own]) => {
      const systems = Object.entries(own[0]?.runs ?? {}).filter(([, values]) => values.length > 0);
      return systems.map(([system], index) => {
        const cells = labels.map((label) => own.find((figure) => labelOf(figure) === label)?.runs?.[system]);
        return [index === 0 ? title : system, ...cells.map((values) => (values ? formatNumber(median(values)) : ''))];
      });
    });
    return [['Case', ...labels], ...rows];
  });
}
