// Turns the timings of the survey into figures, with the largest gap first.
import { atLeast, atMost, type Figure, formatNumber } from '../report.ts';
import type { Cost, Timing } from './timing.ts';

/** The CPU time of a process is counted in steps of 10 ms, so a shorter measurement can show none at all. */
const growthOf = ({ naru: [, usual, large] }: Timing, of: keyof Cost): number | undefined =>
  usual && large && usual[of] > 0 ? large[of] / usual[of] : undefined;

/** Naru's rate to that of its peer, for each size. */
function ratiosOf({ naru, peer = [] }: Timing): number[] {
  return peer.map(({ elapsedMs }, i) => elapsedMs / (naru[i] as Cost).elapsedMs);
}

/**
 * The rate at the size with the lowest ratio to the peer. Without a peer, it is the rate at the largest size, and its
 * reference is the rate at which ten times the input takes ten times as long.
 */
function figureOf(part: string, timing: Timing): Figure {
  const { operation, input, sizes, naru, peer } = timing;
  const ratios = ratiosOf(timing);
  const worst = peer ? ratios.indexOf(Math.min(...ratios)) : naru.length - 1;
  const rateOf = (cost: Cost | undefined): number => 1_000 / (cost as Cost).elapsedMs;
  const growth = (['cpuMs', 'memoryMiB'] as const).flatMap((of) => growthOf(timing, of) ?? []);
  const notes = [
    input && `${sizes[worst]?.toLocaleString('en-US')} ${input}`,
    ratios.length > 1 && `ratios ${ratios.map(formatNumber).join(', ')}`,
    growth.length === 2 && `growth of CPU time and memory ${growth.map(formatNumber).join(', ')}`,
  ];
  return {
    name: `${part}/${operation}`,
    value: rateOf(naru[worst]),
    unit: '/s',
    kafka: peer && rateOf(peer[worst]),
    limit: !peer && naru.length === 3 ? { name: 'linear', value: rateOf(naru[1]) / 10 } : undefined,
    note: notes.filter(Boolean).join('; '),
  };
}

const gapOf = ({ value, kafka, limit }: Figure): number => value / (kafka ?? limit?.value ?? 0);

function geometricMean(values: readonly number[]): number {
  return Math.exp(values.reduce((sum, value) => sum + Math.log(value), 0) / values.length);
}

/** The rows are followed by figures that summarize them, which are the only ones with an aim. */
export function rank(timings: ReadonlyMap<string, readonly Timing[]>): Figure[] {
  const rows = [...timings].flatMap(([part, own]) => own.map((timing) => figureOf(part, timing)));
  const all = [...timings.values()].flat();
  const mean = (name: string, own: readonly Timing[]): Figure[] => {
    const ratios = own.flatMap(ratiosOf);
    const note = `${own.filter(({ peer }) => peer).length} of ${own.length} operations are compared, at all sizes`;
    return ratios.length === 0 ? [] : [{ name, value: geometricMean(ratios), unit: '×', aim: atLeast(2), note }];
  };
  const ratios = all.flatMap(ratiosOf);
  const lowest = { name: 'Lowest ratio', value: Math.min(...ratios), unit: '×', aim: atLeast(0.8) };
  const largest = (name: string, of: keyof Cost): Figure[] => {
    const grown = all.flatMap((timing) => ({ note: timing.operation, value: growthOf(timing, of) ?? 0 }));
    const [first] = grown.sort((a, b) => b.value - a.value);
    return first?.value ? [{ name, ...first, unit: '×', aim: atMost(12) }] : [];
  };
  return [
    ...rows.sort((a, b) => gapOf(a) - gapOf(b) || a.value - b.value),
    ...(timings.size > 1 ? [...timings].flatMap(([part, own]) => mean(`Geometric mean of ${part}`, own)) : []),
    ...mean('Geometric mean', all),
    ...(ratios.length > 0 ? [lowest] : []),
    ...largest('Largest growth of CPU time', 'cpuMs'),
    ...largest('Largest growth of memory', 'memoryMiB'),
  ];
}

/** The elapsed time and the CPU time at each size. */
export function rowOf({ operation, input, sizes, naru, peer }: Timing): string {
  const cells = (costs: readonly Cost[]): string =>
    costs.map(({ elapsedMs, cpuMs }) => `${formatNumber(elapsedMs)} (${formatNumber(cpuMs)})`).join(', ');
  const size = input === undefined ? '' : ` [${sizes.join(', ')} ${input}]`;
  return `${operation}${size}: ${cells(naru)} ms${peer ? `; Kafka ${cells(peer)} ms` : ''}`;
}
