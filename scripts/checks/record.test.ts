import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { CheckQueue, portionOf } from './check-queue.ts';
import { type Check, CheckRecord, Suite } from './record.ts';

const suite = new Suite('seeds', () => 'old');
const changedSuite = new Suite('seeds', () => 'new');
const checks = [...Array(100).keys(), 'a', 'b', 'c'].map((id) => ({ suite, id }));

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'naru-record-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

function warnings() {
  const spy = vi.spyOn(console, 'error').mockImplementation(() => {});
  onTestFinished(() => spy.mockRestore());
  return spy.mock.calls;
}

/** Passes the checks of a portion, and returns their ids. */
function run(folder: string, options: object, some: readonly Check[] = checks) {
  const queue = new CheckQueue(some, portionOf(options), new CheckRecord(folder));
  const ids = [];
  for (let check = queue.next(); check !== undefined; check = queue.next()) {
    queue.finish(check, undefined);
    ids.push(check.id);
  }
  return ids;
}

test('a resumed sweep runs the checks that failed, were running or had not started', () => {
  const folder = newFolder();
  const killed = new CheckQueue(checks, portionOf({}), new CheckRecord(folder));
  killed.finish(killed.next() as Check, 'violation');
  killed.finish(killed.next() as Check, undefined);
  killed.next();
  expect(run(folder, { resume: true }, checks.slice(0, 4))).toEqual([0, 2, 3]);
  expect(run(folder, { resume: true }, checks.slice(0, 4))).toEqual([]);
  expect(run(folder, {}, checks.slice(0, 4))).toEqual([0, 1, 2, 3]);
  expect(run(folder, { resume: true }, [{ suite: changedSuite, id: 0 }])).toEqual([0]);
});

test('no check starts after the time limit', () => {
  expect(new CheckQueue(checks, { ...portionOf({}), limitMs: -1 }, undefined).next()).toBeUndefined();
});

test('shards run each check once in any order, and their records merge into one short line', () => {
  const merged = new CheckRecord(newFolder());
  const ids = [checks, checks.toReversed(), checks].flatMap((ordered, index) => {
    const folder = newFolder();
    const ran = run(folder, { shard: `${index + 1}/3` }, ordered);
    merged.read(new CheckRecord(folder).save(new Set(['old'])));
    expect(ran.length).toBeGreaterThan(30);
    return ran;
  });
  expect(ids).toHaveLength(checks.length);
  const text = readFileSync(merged.save(new Set(['old'])), 'utf8');
  expect(text).toBe('{"suite":"seeds","hash":"old","passed":[[0,99],"a","b","c"]}\n');
});

test('the last result of a check counts, also after saving', () => {
  const results = fc.array(fc.tuple(fc.oneof(fc.nat(8), fc.string()), fc.boolean()), { maxLength: 40 });
  const property = fc.property(results, (history) => {
    const folder = newFolder();
    const record = new CheckRecord(folder);
    for (const [id, hasPassed] of history) record.add({ suite, id }, hasPassed);
    const expected = new Set([...new Map(history)].flatMap(([id, hasPassed]) => (hasPassed ? [id] : [])));
    expect(new CheckRecord(folder).passedIn(suite)).toEqual(expected);
    record.save(new Set(['old']));
    expect(new CheckRecord(folder).passedIn(suite)).toEqual(expected);
  });
  fc.assert(property, { numRuns: 30 });
});

test('saving forgets the passes of earlier code, but not its failures', () => {
  const folder = newFolder();
  const record = new CheckRecord(folder);
  record.add({ suite, id: 1 }, true);
  record.add({ suite, id: 2 }, false, 'the second case');
  record.save(new Set(['new']));
  expect(new CheckRecord(folder).passedIn(suite).size).toBe(0);
  expect(new CheckRecord(folder).everFailedIn(changedSuite)).toEqual(['the second case']);
});

test('a pass does not count if the code changed while the check ran', () => {
  const [folder, printed, hashes] = [newFolder(), warnings(), ['old', 'new']];
  new CheckRecord(folder).add({ suite: new Suite('seeds', () => hashes.shift() as string), id: 1 }, true);
  expect(new CheckRecord(folder).passedIn(suite).size).toBe(0);
  expect(printed).toHaveLength(1);
});

test.each(['[1', '[[1,1e15]]}', '"1"}', '[null]}', '[1],"failed":7}'])(
  'a line that ends with %s is reported, and the other lines count',
  (end) => {
    const [folder, printed] = [newFolder(), warnings()];
    writeFileSync(join(folder, 'checks.jsonl'), '\uFEFF{"suite":"seeds","hash":"old","passed":[4]}\r\n');
    const record = new CheckRecord(folder);
    record.add({ suite, id: 5 }, true);
    appendFileSync(join(folder, 'reports/checks.jsonl'), `\n{"suite":"seeds","hash":"old","passed":${end}`);
    record.add({ suite, id: 6 }, true);
    expect([...new CheckRecord(folder).passedIn(suite)]).toEqual([4, 5, 6]);
    expect(printed).toEqual([[expect.stringContaining('checks.jsonl:3')]]);
  },
);
