import { expect, test } from 'vitest';
import { searches, tooLargeFor, turnsOf } from './exploration.ts';

/** Plays an exploration in which every turn takes the time that it has asked for. */
function play(minutes: number, seed: number, only?: string) {
  const chosen = searches.filter(({ name }) => name === (only ?? name));
  let elapsed = 0;
  return Array.from(
    turnsOf({ searches: chosen, seed, minutes, runsEach: only !== undefined }, () => elapsed),
    ({ name, command }) => {
      const search = searches.find((each) => name.replace(/-\d+$/, '') === each.name) ?? expect.unreachable();
      const took = search.name === 'seeds' ? Number(command.split(' ').at(-1)) : search.minutes;
      elapsed += took;
      return { search: search.name, command, took, elapsed };
    },
  );
}

test.each([0.5, 5, 60, 600])('%d minutes are used up, at least half of them by the simulation', (minutes) => {
  const turns = play(minutes, 12_345).filter(({ search }) => search === 'seeds');
  expect(turns.at(-1)?.elapsed).toBe(minutes);
  expect(turns.reduce((sum, { took }) => sum + took, 0)).toBeGreaterThanOrEqual(minutes / 2);
});

test('explorations of an hour with different seeds reach every shard of every search', () => {
  const turns = Array.from({ length: 3_000 }, (_, i) => play(60, 1 + i * 7_919)).flat();
  for (const { name, shardsCount = 1 } of searches) {
    const shards = turns.filter(({ search }) => search === name).map(({ command }) => /--shard \S+/.exec(command)?.[0]);
    expect(new Set(shards).size, name).toBe(shardsCount);
  }
  expect(turns.filter(({ command }) => command.includes('{'))).toEqual([]);
});

test('a named search gets at least one turn, and then another shard in each', () => {
  expect(play(1, 1, 'deploy')).toMatchObject([{ search: 'deploy' }]);
  expect(new Set(play(14 * 25, 1, 'deploy').map(({ command }) => command)).size).toBe(14);
});

test('a search that needs more memory than the machine has runs only if it is named', () => {
  const skipped = (memoryGb: number, runsEach: boolean): string[] =>
    tooLargeFor({ searches, seed: 1, minutes: 60, runsEach }, memoryGb * 1e9).map(({ name }) => name);
  expect([skipped(8, false), skipped(16, false), skipped(8, true)]).toEqual([['partitions'], [], []]);
});
