import { SeededRandom } from '@naru/runtime/simulated';
import { argumentsOf, type Case } from './cases.ts';

export interface Ranking<Item> {
  /** The cases that have failed before, followed by one case for each pair of file type and damage that they lack. */
  readonly covering: Item[];
  readonly others: Item[];
}

/**
 * Orders cases so that a short sweep runs the most informative ones. `failures` are the arguments of cases that have
 * failed. The seed chooses among equivalent cases.
 */
export function rankByCoverage<Item extends { readonly case: Case }>(
  items: readonly Item[],
  failures: readonly string[],
  seed: number,
): Ranking<Item> {
  const random = new SeededRandom(`damage ${seed}`);
  const ranked = items.map((item) => ({ item, rank: random.nextFloat() })).sort((a, b) => a.rank - b.rank);
  const shuffled = ranked.map(({ item }) => item);
  const similar = Map.groupBy(shuffled, (item) => withoutIds(argumentsOf(item.case)));
  const covering = new Set(
    failures.flatMap((failure) => {
      const candidates = similar.get(withoutIds(failure)) ?? [];
      return candidates.find((item) => argumentsOf(item.case) === failure) ?? candidates.slice(0, 1);
    }),
  );
  const pairs = new Set(Array.from(covering, (item) => pairOf(item.case)));
  for (const item of shuffled) {
    if (!pairs.has(pairOf(item.case))) covering.add(item);
    pairs.add(pairOf(item.case));
  }
  return { covering: [...covering], others: shuffled.filter((item) => !covering.has(item)) };
}

/** Many files are named after an offset or an id, which changes with the code. */
function withoutIds(text: string): string {
  return text.replace(/(?<=\/)(?![a-z]+\.)[\w-]+(?=\.\w+'?$)/, '*');
}

function pairOf({ role, path, damage }: Case): string {
  // The path of a fault that hits a whole host is LAYOUT:FAULT:DELAY.
  if (damage === 'whole-host') return `host ${path.split(':')[1]}`;
  // One hash covers every byte of an object, so the kinds of damage differ little.
  if (role === 'store') return `store ${damage === 'disaster' ? damage : fileTypeOf(path)}`;
  // Brokers and coordinators use the same extensions for different formats.
  const owner = role === 'coordinator' || path.includes(':c1') ? 'coordinator' : 'broker';
  return `${owner} ${fileTypeOf(path)} ${damage}`;
}

function fileTypeOf(path: string): string {
  if (path.includes(',')) return 'two types';
  if (/\/data\d*\/(?!journal)[^/]+-\d+$/.test(path)) return 'partition directory';
  return withoutIds(path)
    .replace(/^.*[/:]/, '')
    .replaceAll(/\d+/g, '');
}
