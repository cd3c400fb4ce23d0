/** Selects the README's figures from the page of results, so that they may come from separate runs and never differ. */

/** One figure of Naru beside one of Kafka. An amount is a cell of the page: a median, and the range of several runs. */
export interface Comparison {
  readonly benchmark: string;
  /** `workload: figure` on the page of results, and a label for people in the README. */
  readonly name: string;
  readonly unit: string;
  readonly naru: string;
  readonly kafka: string;
  /** The title of Kafka's column. */
  readonly peer: string;
}

const fullBatches = '100 partitions, batches of 16 KiB';
const tenMinutes = '24 partitions, 5,000/s for ten minutes';
const slowDisk = 'Syncs of one host take 300 ms longer';
const chosen = [
  ['light', `${fullBatches}: acknowledged`, 'Write throughput on 100 partitions'],
  ['light', '24 partitions, batches of 16 KiB: acknowledged', 'Write throughput on 24 partitions'],
  ['awaited', '24 partitions, 12 writers of single records: acknowledged', 'Awaited records of 200 bytes, 12 writers'],
  ['awaited', '24 partitions, one writer of single records: acknowledged', 'Awaited records of 200 bytes, one writer'],
  ['light', `${fullBatches}: memory of a broker`, 'Memory of a broker at full load'],
  ['sustained', `${tenMinutes}: p50`, 'Median write latency at 5,000 records/s'],
  ['sustained', `${tenMinutes}: p99`, 'p99 write latency at 5,000 records/s'],
  ['bad-host', 'One host is frozen: longest write', 'Longest write when one of three hosts freezes'],
  [
    'bad-host',
    'One host runs a tenth of the time: p50 of writes from 5 s on',
    'Median write latency while one host is starved',
  ],
  ['bad-host', `${slowDisk}: p50 of writes from 5 s on`, 'Median write latency while one disk is slow'],
  ['bad-host', `${slowDisk}: longest write`, 'Longest write when one disk becomes slow'],
] as const;

export const medianOf = (cell: string): string => cell.replace(/ .*/, '');
export const amountOf = (cell: string): number => Number(medianOf(cell).replaceAll(',', ''));
const isSynced = ({ peer }: Comparison): boolean => peer.includes('with syncs');

export function headlinesOf(page: string): Comparison[] {
  const all = [...comparisonsIn(page)];
  const rows = chosen.flatMap(([benchmark, name, label], index) => {
    const found = all.filter((each) => each.benchmark === benchmark && each.name === name);
    if (found.length === 0) throw new Error(`the README needs '${name}' of '${benchmark}' beside Kafka`);
    return found.flatMap((each) => {
      if (!isSynced(each)) return headline(each, label);
      return index === 0 ? headline(each, `${label}, if Kafka also syncs`) : [];
    });
  });
  // Every figure takes part, because a choice among them could hide the worst.
  const ranked = all.filter((each) => !Number.isNaN(advantageOf(each))).sort((a, b) => advantageOf(a) - advantageOf(b));
  const worst = (row: Comparison, kind: string): Comparison => headline(row, `Naru's worst ${kind}: ${labelOf(row)}`);
  return [...rows, worst(ranked.find(({ unit }) => unit === 'µs')!, 'CPU time'), worst(ranked[0]!, 'result')];
}

/** A measurement can make any row the worst, so its label is derived from the page. */
function labelOf({ name, peer }: Comparison): string {
  const [workload, figure] = name.split(': ');
  const variant = peer.replace(/^Kafka [\d.]+/, '').replace(' with syncs', ', Kafka with syncs');
  return `${figure} (${workload}${variant})`;
}

/** The cells of a row in the README. */
export function rowOf({ name, naru, kafka, unit }: Comparison): string[] {
  return [name, ...[naru, kafka].map((cell) => cell.replace(/^\S+/, `$& ${unit}`))];
}

/** Runs differ by a tenth and more, so a third digit would be noise. */
function headline(row: Comparison, label: string): Comparison {
  const { format } = new Intl.NumberFormat('en-US', { minimumSignificantDigits: 2, maximumSignificantDigits: 2 });
  const rounded = (cell: string): string =>
    cell
      .replace(/[\d,.]+/g, (amount) => (amountOf(amount) < 0.1 ? amount : format(amountOf(amount))))
      .replace(/ \((.+)–\1\)/, '');
  const isOneRun = [row.naru, row.kafka].some((cell) => cell === medianOf(cell));
  return {
    ...row,
    name: isOneRun ? `${label}, from one run` : label,
    naru: rounded(row.naru),
    kafka: rounded(row.kafka),
  };
}

function advantageOf({ naru, kafka, unit }: Comparison): number {
  return (amountOf(naru) / amountOf(kafka)) ** (unit === 'records/s' ? 1 : -1);
}

/** Reads all comparisons under load. */
function* comparisonsIn(page: string): Generator<Comparison> {
  for (const [section, benchmark = ''] of page.matchAll(/<!-- figures of ([\w-]+).*?<!-- end of figures -->/gs)) {
    const [header = [], ...rows] = section.match(/(?<=^\| ).*(?= \|$)/gm)?.map((line) => line.split(' | ')) ?? [];
    if (header[0] !== 'Workload') continue;
    let workload = '';
    for (const cells of rows) {
      workload = cells[0] || workload;
      const [, figure, unit = ''] = /^(.+) \((.+)\)$/.exec(cells[1] ?? '') ?? [];
      for (const [column, peer] of header.entries()) {
        const [naru, kafka] = [cells[2], cells[column]];
        if (peer.startsWith('Kafka') && naru && kafka)
          yield { benchmark, name: `${workload}: ${figure}`, unit, naru, kafka, peer };
      }
    }
  }
}
