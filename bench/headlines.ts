/** Selects the README's figures from the page of results, so that they may come from separate runs and never differ. */

/** One figure of Naru beside one of Kafka. An amount is a cell of the page: a median, and the range of several runs. */
export interface Comparison {
  readonly benchmark: string;
  readonly release: string | undefined;
  /** `workload: figure` on the page of results, and a label for people in the README. */
  readonly name: string;
  readonly unit: string;
  readonly naru: string;
  readonly kafka: string;
  /** The title of Kafka's column. */
  readonly peer: string;
}

const json = '24 partitions, JSON to a group';
const chosen = [
  ['gp3', `${json}: acknowledged`, "Throughput of JSON records, on a disk like AWS's gp3"],
  ['gp3', `${json}: memory of a broker`, 'Memory of a broker at that rate'],
  ['awaited', '24 partitions, 12 writers of single records: acknowledged', '12 writers that await each record'],
  ['bad-host', 'One host is frozen: longest write', 'Longest write when one of three hosts freezes'],
] as const;

export const medianOf = (cell: string): string => cell.replace(/ .*/, '');
export const amountOf = (cell: string): number => Number(medianOf(cell).replaceAll(',', ''));

export function headlinesOf(page: string): Comparison[] {
  const all = [...comparisonsIn(page)];
  const rows = chosen.map(([benchmark, name, label]) => {
    const found = all.find((each) => each.benchmark === benchmark && each.name === name);
    if (found === undefined) throw new Error(`the README needs '${name}' of '${benchmark}' beside Kafka`);
    return headline(found, label);
  });
  if (new Set(rows.map(({ release }) => release)).size > 1) {
    const releases = new Set(rows.map(({ benchmark, release }) => `'${benchmark}' is of ${release}`));
    throw new Error(`the README needs figures of one release, but ${[...releases].join(', ')}. Measure the older ones`);
  }
  // Every figure of the release takes part, because a choice among them could hide the worst.
  const [worst] = all
    .filter((each) => each.release === rows[0]?.release && !Number.isNaN(advantageOf(each)))
    .sort((a, b) => advantageOf(a) - advantageOf(b));
  return [...rows, headline(worst!, `Naru's worst result: ${labelOf(worst!)}`)];
}

/** A measurement can make any row the worst, so its label is derived from the page. */
function labelOf({ name, peer }: Comparison): string {
  const [workload, figure] = name.split(': ');
  const variant = peer.replace(/^Kafka [\d.]+/, '').replace(' with syncs', ', Kafka with syncs');
  return `${figure} (${workload}${variant})`;
}

/** The cells of a row in the README. */
export const rowOf = ({ name, naru, kafka, unit }: Comparison): string[] => [
  name,
  `${naru} ${unit}`,
  `${kafka} ${unit}`,
];

/** Runs differ by a tenth and more, so a third digit would be noise. */
function headline(row: Comparison, label: string): Comparison {
  const { format } = new Intl.NumberFormat('en-US', { minimumSignificantDigits: 2, maximumSignificantDigits: 2 });
  const rounded = (cell: string): string => (amountOf(cell) < 0.1 ? medianOf(cell) : format(amountOf(cell)));
  const isOneRun = [row.naru, row.kafka].some((cell) => cell === medianOf(cell));
  const name = isOneRun ? `${label}, from one run` : label;
  return { ...row, name, naru: rounded(row.naru), kafka: rounded(row.kafka) };
}

function advantageOf({ naru, kafka, unit }: Comparison): number {
  return (amountOf(naru) / amountOf(kafka)) ** (unit === 'records/s' ? 1 : -1);
}

type Cells = Pick<Comparison, 'naru' | 'kafka' | 'peer'> & { readonly workload: string; readonly label: string };

/** Reads all comparisons under load. */
function* comparisonsIn(page: string): Generator<Comparison> {
  for (const [section, benchmark = ''] of page.matchAll(/<!-- figures of ([\w-]+).*?<!-- end of figures -->/gs)) {
    const release = /^Measured with Naru (\S+)/m.exec(section)?.[1];
    for (const table of section.split('\n\n')) {
      const [header = [], ...rows] = table.match(/(?<=^\| ).*(?= \|$)/gm)?.map((line) => line.split(' | ')) ?? [];
      const read = header[0] === 'Workload' ? peersInColumns : header[0] === 'Case' ? peersInRows : undefined;
      for (const { workload, label, ...cells } of read?.(header, rows) ?? []) {
        const [, figure, unit = ''] = /^(.+) \((.+)\)$/.exec(label) ?? [];
        if (cells.peer.startsWith('Kafka') && cells.naru && cells.kafka)
          yield { benchmark, release, name: `${workload}: ${figure}`, unit, ...cells };
      }
    }
  }
}

function* peersInColumns(header: readonly string[], rows: readonly string[][]): Generator<Cells> {
  let workload = '';
  for (const cells of rows) {
    const [title, label = '', naru = ''] = cells;
    workload = title || workload;
    yield* header.map((peer, column) => ({ workload, label, naru, kafka: cells[column] ?? '', peer }));
  }
}

/** The row of a peer follows that of Naru. */
function* peersInRows([, ...labels]: readonly string[], rows: readonly string[][]): Generator<Cells> {
  for (const [index, [peer = '', ...cells]] of rows.entries()) {
    const [workload = '', ...own] = rows[index - 1] ?? [];
    yield* labels.map((label, i) => ({ workload, label, naru: own[i] ?? '', kafka: cells[i] ?? '', peer }));
  }
}
