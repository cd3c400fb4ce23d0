import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { play, runsOf } from './golden-file.ts';
import { topologyNamed } from './topologies.ts';

const folder = join(import.meta.dirname, 'golden');

/** Maps a file to a line that only Naru writes, and the line before it. See `docs/streams/from-java.md`. */
const additions: Readonly<Record<string, readonly [before: string, added: string]>> = {
  'emit-on-close-after-a-gap.txt': [
    'app-KSTREAM-AGGREGATE-STATE-STORE-0000000001-changelog b|000000000000006400000000=|0000000000000001@100',
    'out a|0000000000000000=|0000000000000001@0',
  ],
};

/** With the cache, Java still finds expired windows in these files. */
const withExpiredWindows = ['suppress-session-tie.txt', 'random/cogroup-hopping.txt'];
/** In these files Naru differs on purpose. They have tests of their own below. */
const deviating = [...withExpiredWindows.map((name) => `cached/${name}`), 'foreign-key-overtaken.txt'];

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

describe('the same records, stores and descriptions as Apache Kafka Streams', () => {
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.txt'));
  test.each(files.filter((name) => !deviating.includes(name)))('%s', (name) => {
    const written = read(name);
    const [before, added] = additions[name] ?? [];
    const expected = before === undefined ? written : written.replace(before, `${before}\n${added}`);
    expect(runsOf(written).length).toBeGreaterThan(0);
    expect(comparable(name, replay(name))).toBe(comparable(name, expected));
  });
});

test.each(withExpiredWindows)('the cache does not bring back expired windows: %s', (name) => {
  const cached = `cached/${name}`;
  const runs = read(name)
    .split(/^topology /m)
    .slice(1, 1 + runsOf(read(cached)).length);
  const withoutCache = results(runs.join(''));
  expect(results(read(cached))).not.toEqual(withoutCache);
  expect(results(replay(cached))).toEqual(withoutCache);
});

test('a foreign-key join deletes the result that Java keeps by mistake', () => {
  expect(results(read('foreign-key-overtaken.txt'))).toEqual(['out p=f+F@1']);
  expect(results(replay('foreign-key-overtaken.txt'))).toEqual(['out p=f+F@1', 'out p=∅@2']);
});
