import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { deviations, withoutInitialCounts } from './deviations.ts';
import { play, runsOf } from './golden-file.ts';
import { topologyNamed } from './topologies.ts';

const folder = join(import.meta.dirname, 'golden');

const read = (name: string): string => readFileSync(join(folder, name), 'utf8');
const replay = (name: string): string =>
  runsOf(read(name))
    .map((run) => `${play(run, topologyNamed)}\n`)
    .join('');
const results = (text: string): string[] => text.split('\n').filter((line) => line.startsWith('out '));

function comparable(name: string, text: string): string {
  // Java copies headers into the changelog of subscriptions. No result has them from there.
  const plain = text.replace(/^(\S+SUBSCRIPTION-STATE-STORE\S+ \S+) #.*/gm, '$1');
  // Java's cache still lists windows that have expired.
  return name.startsWith('cached') ? plain.replace(/^store \S+ \S+\[\d+,\d+\]=.*\n/gm, '') : plain;
}

const files = readdirSync(folder, { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.txt'))
  .sort();
const topologyOf = (name: string): string => /^topology (\S+)/m.exec(read(name))?.[1] as string;
const reasonOf = (name: string): string | undefined => {
  const topology = topologyOf(name);
  return deviations.find(([pattern]) => pattern.test(topology))?.[1];
};
const recorded = (name: string): string => comparable(name, withoutInitialCounts(topologyOf(name), read(name)));

describe('the same records, stores and descriptions as Apache Kafka Streams', () => {
  test.each(files.filter((name) => reasonOf(name) === undefined))('%s', (name) => {
    expect(runsOf(read(name)).length).toBeGreaterThan(0);
    expect(comparable(name, replay(name))).toBe(recorded(name));
  });

  test('apart from the listed lines of the topologies that deviate', async () => {
    const sections = files.filter(reasonOf).flatMap((name) => {
      const [java, naru] = [stepsOf(recorded(name)), stepsOf(comparable(name, replay(name)))];
      expect(naru).toHaveLength(java.length);
      const lines = java.flatMap((step, i) => changedLines(step, naru[i]!));
      return lines.length === 0 ? [] : [`# ${name}: ${reasonOf(name)}`, ...lines, ''];
    });
    await expect(sections.join('\n')).toMatchFileSnapshot(join(folder, 'deviations.diff'));
  });
});

/** Splits a file into its inputs, each with the lines that follow it. */
function stepsOf(text: string): string[][] {
  return text.split(/^(?=> )/m).map((step) => step.split('\n'));
}

/** Returns the input of a step, and both versions of the lines from the first difference to the last. */
function changedLines(java: readonly string[], naru: readonly string[]): string[] {
  const [removed, added] = [[...java], [...naru]];
  while (removed.length > 0 && removed[0] === added[0]) for (const lines of [removed, added]) lines.shift();
  while (removed.length > 0 && removed.at(-1) === added.at(-1)) for (const lines of [removed, added]) lines.pop();
  const changes = [...removed.map((line) => `-${line}`), ...added.map((line) => `+${line}`)];
  return changes.length === 0 ? [] : [java[0]!, ...changes];
}

test.each(['suppress-session-tie.txt', 'random/cogroup-hopping.txt'])(
  'the cache does not bring back expired windows: %s',
  (name) => {
    const cached = `cached/${name}`;
    const runs = replay(name)
      .split(/^topology /m)
      .slice(1, 1 + runsOf(read(cached)).length);
    const withoutCache = results(runs.join(''));
    expect(results(read(cached))).not.toEqual(withoutCache);
    expect(results(replay(cached))).toEqual(withoutCache);
  },
);

test('a foreign-key join deletes the result that Java keeps by mistake', () => {
  expect(results(read('foreign-key-overtaken.txt'))).toEqual(['out p=f+F@1']);
  expect(results(replay('foreign-key-overtaken.txt'))).toEqual(['out p=f+F@1', 'out p=∅@2']);
});
