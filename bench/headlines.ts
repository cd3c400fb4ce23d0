/** Selects the README's figures from the page of results, so that they may come from separate runs and never differ. */

/** One figure of Naru beside one of Kafka, as the page prints them. */
export interface Comparison {
  readonly benchmark: string;
  /** The workload and the figure. */
  readonly name: string;
  readonly unit: string;
  readonly naru: string;
  readonly kafka: string;
  /** The title of Kafka's column. */
  readonly peer: string;
}

const fullBatches = '100 partitions, batches of 16 KiB';
const tenMinutes = '24 partitions, 5,000/s for ten minutes';
const chosen = [
  ['light', `${fullBatches}: acknowledged`],
  ['light', `${fullBatches}: memory of a broker`],
  ['sustained', `${tenMinutes}: p50`],
  ['sustained', `${tenMinutes}: p99`],
] as const;
/** The best and the worst result are a rate or a cost. Latencies of short runs mostly show the wait for a core. */
const rankedUnits = ['records/s', 'µs'];

export const amountOf = (text: string): number => Number(text.replaceAll(',', ''));
const isSynced = ({ peer }: Comparison): boolean => peer.includes('with syncs');

export function headlinesOf(page: string): Comparison[] {
  const all = [...comparisonsIn(page)];
  const rows = chosen.flatMap(([benchmark, name]) => {
    const found = all.filter((each) => each.benchmark === benchmark && each.name === name);
    if (found.length === 0) throw new Error(`the README needs '${name}' of '${benchmark}' beside Kafka`);
    return found.flatMap((each) => {
      if (!isSynced(each)) return each;
      return each.unit === 'records/s' ? { ...each, name: `${name}, when Kafka also syncs` } : [];
    });
  });
  const ranked = all
    .filter((each) => rankedUnits.includes(each.unit) && !isSynced(each))
    .sort((a, b) => advantageOf(b) - advantageOf(a));
  const labelled = (row: Comparison, label: string): Comparison => ({ ...row, name: `${row.name}, Naru's ${label}` });
  return [...rows, labelled(ranked[0]!, 'best result'), labelled(ranked.at(-1)!, 'worst result')];
}

function advantageOf({ naru, kafka, unit }: Comparison): number {
  return (amountOf(naru) / amountOf(kafka)) ** (unit === 'records/s' ? 1 : -1);
}

/** Reads the medians of all comparisons under load. */
function* comparisonsIn(page: string): Generator<Comparison> {
  for (const [section, benchmark = ''] of page.matchAll(/<!-- figures of ([\w-]+).*?<!-- end of figures -->/gs)) {
    const [header = [], ...rows] = section.match(/(?<=^\| ).*(?= \|$)/gm)?.map((line) => line.split(' | ')) ?? [];
    if (header[0] !== 'Workload') continue;
    let workload = '';
    for (const cells of rows) {
      workload = cells[0] || workload;
      const [, figure, unit = ''] = /^(.+) \((.+)\)$/.exec(cells[1] ?? '') ?? [];
      const medians = cells.map((cell) => cell.split(' ')[0]);
      for (const [column, peer] of header.entries()) {
        const [naru, kafka] = [medians[2], medians[column]];
        if (peer.startsWith('Kafka') && naru && kafka)
          yield { benchmark, name: `${workload}: ${figure}`, unit, naru, kafka, peer };
      }
    }
  }
}
