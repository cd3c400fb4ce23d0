import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { logConfigDefinition } from '@naru/broker/validation';
import { afterAll, expect, test, vi } from 'vitest';
import { Parser } from 'yaml';
import { readClusterFile } from './local-files.ts';
import { canLoseRecords, lossRules } from './setting-changes.ts';
import { fileBytesMax } from './yaml-values.ts';

const directory = mkdtempSync(join(tmpdir(), 'naru-apply-'));
afterAll(() => rmSync(directory, { recursive: true }));

function saved(name: string, content: string | Buffer): string {
  writeFileSync(join(directory, name), content);
  return join(directory, name);
}
const read = (content: string | Buffer) => readClusterFile(saved('cluster.yaml', content), directory);
const mistakesOf = (text: string): string[] => read(text).mistakes.map(({ line, message }) => `${line}: ${message}`);

const sample = 'topics:\n  - name: 007\n    configs:\n      retention.ms: 9223372036854775807\n';

test.each<[string, string | Buffer]>([
  ['a byte-order mark and CRLF', `\ufeff${sample.replaceAll('\n', '\r\n')}`],
  ['a decimal point', sample.replace('807', '807.0')],
  ["Go's spelling of a double", sample.replace('9223372036854775807', '9.223372036854776e+18')],
  ["JSON's spelling of a double", sample.replace('9223372036854775807', '9223372036854776000')],
  ['CR', sample.replaceAll('\n', '\r')],
  ['UTF-16', Buffer.from(`\ufeff${sample}`, 'utf16le')],
  ['several documents and an empty section', `---\nusers:\n---\n${sample}---\n`],
  ['a merged anchor', `x-a: &a {retention.ms: 1}\n${sample}      <<: *a\n`],
  ['JSON and tabs', '{\n\t"topics": [\n\t\t{"name":"007","configs":{"retention.ms":9223372036854775807}},\n\t]\n}'],
])('a file with %s keeps the text of its values', (_, content) => {
  const { topics, mistakes } = read(content);
  expect(mistakes).toEqual([]);
  expect(topics.map(({ name, configs }) => [name, configs.get('retention.ms')?.value])).toEqual([
    ['007', '9223372036854775807'],
  ]);
});

test.each([
  ['', /^1: the file has none of/],
  [`${sample}    partitons: 3`, /^5: .*did you mean 'partitions'/],
  [`${sample}      segment.ms: 7d`, /^5: invalid value/],
  [`${sample}      retention.ms: 1`, /^5: .*already on line 4/],
  [`${sample}\tpartitions: 3`, /^5: invalid YAML/],
  ['topics:\n- name: a.b\n- name: a_b', /^3: .*line 2/],
  ['users:\n- name: “a”', /^2: U\+201C/],
  ['quotas:\n- producer_byte_rate: 1\n  user:', /^3: user has no value/],
  ['acls:\n- topic: a\n  principal: alice', /^3: The principal/],
  ['acls:\n- topic: *\n', /^2: .*needs quotes/],
  ['topics: &a [*a]', /^1: no anchor/],
])('%j is a mistake that names its line', (text, expected) => {
  expect(mistakesOf(text)).toEqual([expect.stringMatching(expected)]);
});

test('the size and the aliases of a file are bounded', () => {
  expect(() => read('#'.repeat(fileBytesMax + 1))).toThrow('more than');
  const doubled = Array.from({ length: 40 }, (_, i) => `x-${i}: &a [*a, *a]\n`);
  expect(mistakesOf(`x-a: &a a\n${doubled.join('')}`)).toEqual([expect.stringContaining('aliases')]);
});

test.each(['[', '{', '{a: ', '[a: ', '- ', '? ', '- ? ', '&a [', 'a: ', ']'])(
  'endless nesting with %j is refused after its first levels',
  (level) => {
    using steps = vi.spyOn(Parser.prototype, 'next');
    expect(mistakesOf(`topics:\n  ${level.repeat(10_000)}`)).toEqual([expect.stringMatching(/^2: /)]);
    expect(steps.mock.calls.length).toBeLessThan(200);
  },
);

test.each(['[[[]]],', '{},', 'a,', ','])('an endless list of %j is refused near its start', (item) => {
  const [mistake = ''] = mistakesOf(`x-a: [${`${item.repeat(1_000)}\n `.repeat(100)}]`);
  expect(mistake).toMatch(/^1?\d: .*empty/);
});

test.each(['t1,', '{name: a},', '*a,'])('a long list of %j is accepted', (item) => {
  expect(mistakesOf(`topics:\nx-a: [&a a,${item.repeat(11_000)}]`)).toEqual([]);
});

test.each<(levels: number) => string>([
  (levels) => `${'['.repeat(levels)}a${']'.repeat(levels)}`,
  (levels) => `${'- '.repeat(levels)}a`,
  (levels) => `${Array.from({ length: levels }, (_, i) => `${' '.repeat(i)}a:`).join('\n ')} |\n${' '.repeat(20)}[[[[`,
])('a file can have 16 levels (%#)', (nested) => {
  expect(mistakesOf(`topics:\nx-a:\n ${nested(15)}`)).toEqual([]);
  expect(mistakesOf(`topics:\nx-a:\n ${nested(16)}`)).toEqual([expect.stringContaining('too deeply')]);
});

test('passwords come from a file, a variable or the directory, without the final line break', () => {
  saved('one', '\ufeff first \r\n');
  saved('c', 'third\n');
  vi.stubEnv('SECOND', 'second');
  const { users } = read('users: [{name: a, passwordFile: one}, {name: b, passwordEnv: SECOND}, name: c, name: ./c]');
  vi.unstubAllEnvs();
  expect(users.map(({ password }) => password)).toEqual([' first ', 'second', 'third', undefined]);
  for (const source of ['passwordFile: one', 'passwordEnv: SECOND'])
    expect(read(`users: {name: c, ${source}}`).users).toMatchObject([{ password: 'third' }]);
  expect(() => readClusterFile('unused', join(directory, 'one'))).toThrow('--password-dir must be a directory');
  saved('empty', '\n');
  expect(mistakesOf('users:\n- name: empty\n- {name: a, passwordFile: absent}')).toHaveLength(2);
});

test('no mistake shows a password that was written into the file', () => {
  for (const key of ['password: ', 'password:', 'password=', 'pasword: ', 'passwordEnv: ']) {
    for (const start of ['', '"a"', '"\\U', '!a!', ...'!*&|>"\'[]{}@%`,?']) {
      const field = `${key}${start}hunter2`;
      const mistakes = mistakesOf(`users:\n- name: a\n  ${field}\n`);
      expect(mistakes, field).toEqual([expect.not.stringContaining('hunter2')]);
    }
  }
});

test('every topic setting that has an effect is classified', () => {
  const unclassified = Object.keys(logConfigDefinition.settings).filter(
    (name) => !(name in lossRules) && logConfigDefinition.settingOf(name)?.withoutEffect === undefined,
  );
  // Brokers reject every value of this setting.
  expect(unclassified).toEqual(['internal.segment.bytes']);
});

test.each([
  ['retention.ms', '10', '9'],
  ['retention.bytes', '-1', '9000000000'],
  ['cleanup.policy', 'compact', 'delete, compact'],
  ['cleanup.policy', '', 'compact'],
  ['remote.storage.enable', 'TRUE', 'false'],
  ['unclean.leader.election.enable', 'false', 'True'],
])('%s from %j to %j can lose records, but not the reverse', (name, before, after) => {
  expect([canLoseRecords(name, before, after), canLoseRecords(name, after, before)]).toEqual([true, false]);
});
