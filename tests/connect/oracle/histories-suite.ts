import { expect, type TestContext } from 'vitest';
import { ifAvailable, Unavailable } from '../../harness/installed.ts';
import { isFault, type Outcome, type RunOptions, runHistories } from './history-run.ts';
import { startSite } from './sites.ts';

/** Runs histories on a new server. The test is skipped if that cannot be installed. */
export async function outcomesOf(
  { skip }: TestContext,
  product: string | number,
  seeds: readonly number[],
  options?: RunOptions,
): Promise<Outcome[]> {
  const started = await ifAvailable(() => startSite(product));
  if (started instanceof Unavailable) return skip(started.message);
  await using site = started;
  return await runHistories(site, seeds, options);
}

/** Connectors that always stop must not pass. */
export function expectNoFault(outcomes: readonly Outcome[], equalMin: number): void {
  const texts = (some: readonly Outcome[]): string[] => some.map(({ text }) => text);
  expect(texts(outcomes.filter(isFault))).toEqual([]);
  const stopped = outcomes.filter(({ kind }) => kind === 'stopped');
  expect(1 - stopped.length / outcomes.length, texts(stopped).join('\n')).toBeGreaterThanOrEqual(equalMin);
}

export const seedsFrom = (first: number, length: number): number[] => Array.from({ length }, (_, i) => first + i);
