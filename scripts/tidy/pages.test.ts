import { expect, test } from 'vitest';
import { bareNames } from './bare-names.ts';
import { missingRows } from './catalogue-rows.ts';
import { unknownFlags } from './flags.ts';
import { brokenLinks } from './links.ts';
import { missingFiles, missingPages, unknownLabels } from './references.ts';
import { type Repository, repositoryOf } from './repository.ts';
import { unknownSettings } from './settings.ts';
import { differentVersions } from './versions.ts';

const repository = (files: Readonly<Record<string, string>>): Repository =>
  repositoryOf(Object.keys(files), (file) => files[file] as string);
const page = (text: string) => ({ path: 'a.md', text });

test('every row that is cited has a heading in the failure catalogue', () => {
  const cited = (path: string, text: string): string[] =>
    missingRows(
      repository({
        'docs/internals/failure-catalogue.md': '### Row 7: a\n### Row 8: b\n### Row 9: c\n### Row 12: d\n',
        [path]: text,
      }),
    );
  expect(
    cited('a.ts', '// row 7, rows 7, 8 and 12, rows 7-9, rows 7–9; Row\n// 8, rows 7\n// and 9; row 7, 2 more'),
  ).toEqual([]);
  // The citations are assembled here, so that the check does not report this file.
  const [row, rows] = ['row', 'rows'];
  expect(cited('a.test.ts', `test('${row} 6', f);`)).toEqual([
    expect.stringMatching(/^a\.test\.ts:1: .* has no row 6:/),
  ]);
  expect(cited('a.md', `\n${rows} 7 and 63`)).toEqual([expect.stringMatching(/^a\.md:2: .* has no row 63:/)]);
  expect(cited('a.ts', `// ${rows} 7, 10–12`)).toEqual([expect.stringContaining('has no row 10, 11:')]);
});

test('every relative link leads to a file and a heading that exist', () => {
  const problems = (text: string): string[] =>
    brokenLinks(
      repository({
        'docs/a.md': text,
        'docs/b.md': '# `naru topics`: what, why?\n## Same\n## Same\n<a id="own"></a>\n```sh\n# no heading\n```\n',
        'src/c.ts': '',
      }),
    );
  const valid = `# Here
[b](b.md) [b](./b.md#naru-topics-what-why "title") [b](b.md#same-1) [b](b.md#own) [c](../src/c.ts#L1) [src](../src/)
[here](#here) [root](..) [elsewhere](https://example.com/x.md) \`[code](x.md)\`
[reference]: b.md#same
\`\`\`md
[code](x.md)
\`\`\``;
  expect(problems(valid)).toEqual([]);
  expect(problems('\n[x](../x.md)')).toEqual(['docs/a.md:2: ../x.md: there is no x.md: correct the link']);
  expect(problems('[x]: ../c.ts')).toEqual(['docs/a.md:1: ../c.ts: there is no c.ts: correct the link']);
  expect(problems('[b](b.md#same-2)')).toEqual([expect.stringContaining('docs/b.md has no heading #same-2')]);
  expect(problems('[b](b.md#no-heading)')).toHaveLength(1);
  expect(problems('[here](#there)')).toEqual([expect.stringContaining('docs/a.md has no heading #there')]);
});

test('every file that a page names in a code span exists', () => {
  const problems = (text: string): string[] =>
    missingFiles(repository({ '.gitignore': 'docs/api/\n', 'docs/a.md': text, 'services/broker/src/log/b.ts': '' }));
  const existing = '`b.ts` `log/b.ts:7` `broker/log/b.ts` `services/broker/` `../docs/a.md#top`';
  const external =
    '`docs/api` `/etc/naru/` `naru/streams` `data/` `*.test.ts` `.d.ts` `app.ts`\n```sh\nnode app.ts\n```';
  expect(problems(`${existing} ${external}`)).toEqual([]);
  expect(problems('\n`c.ts`')).toEqual(['docs/a.md:2: there is no c.ts: correct the name']);
  expect(problems('`groups/b.ts` `services/client/` `services/broker/b.json` `docs/b.md#top`')).toHaveLength(4);
});

test('every page and heading that a source or a rule mentions exists', () => {
  const problems = (text: string): string[] => missingPages(repository({ 'docs/x/a.md': '# One', 'rules.yml': text }));
  expect(problems('See docs/x/a.md#one, docs/x/a.md and https://example.com/docs/b.md.')).toEqual([]);
  expect(problems('\n(docs/a.md)')).toEqual(['rules.yml:2: there is no docs/a.md: correct the reference']);
  expect(problems('docs/x/a.md#two')).toEqual([expect.stringContaining('has no heading #two')]);
});

test.each([
  'follow "Add or remove a broker" in docs/a.md, then delete its directory',
  'see Add or remove a broker in docs/a.md.',
  'If they are lost: docs/a.md, Add or remove a broker.',
  'msg: >-\n  See "Add or remove\n  a broker" in\n  docs/a.md.',
  '# See "Add or\n# remove a broker" in docs/a.md.',
  '"see \\"Add or remove a broker\\" in docs/a.md"',
  `'see "Add or remove ' +\n  'a broker" in docs/a.md'`,
])('a section that a message names by its title exists: %j', (message) => {
  const problems = (text: string): string[] => missingPages(repository({ 'docs/a.md': text, 'check.yml': message }));
  expect(problems('## Add or remove a broker')).toEqual([]);
  expect(problems('## Remove a broker')).toEqual([expect.stringContaining('has no heading #add-or-remove-a-broker:')]);
});

test('every label in a page or a comment is an invariant', () => {
  const problems = (path: string, text: string): string[] =>
    unknownLabels(repository({ 'docs/internals/invariants.md': '| C1 | a |', [path]: text }));
  expect(problems('a.ts', 'const T9 = 1; // C1, X509, S3')).toEqual([]);
  expect(problems('a.ts', '\n/** (C1, X3) */')).toEqual([expect.stringMatching(/^a\.ts:2: there is no invariant X3:/)]);
  expect(problems('a.test.ts', "test('C1, X4: a', () => {\n});")).toEqual([expect.stringContaining('no invariant X4')]);
  expect(problems('a.md', 'C1 and `C12`')).toEqual([expect.stringContaining('no invariant C12')]);
  expect(problems('a.md', 'C1 and B9')).toEqual([expect.stringContaining('no invariant B9')]);
});

test('all packages have the version of the repository', () => {
  const [current, older] = ['{"version":"2.0.0"}', '{"version":"1.0.0"}'];
  const files = { 'package.json': current, 'packages/a/package.json': current, 'services/b/package.json': older };
  expect(differentVersions(repository(files))).toEqual([
    expect.stringMatching(/^services\/b\/.* 1\.0\.0, not 2\.0\.0/),
  ]);
});

test.each([
  'min.insync.replica',
  'log.retention.weeks.ms',
  'lingr.ms',
  'lingers.ms=5',
  "{ 'auto.offset.resets': 'latest' }",
  '--config min.insync.replca=2',
])('a setting that does not exist: %s', (code) => {
  expect(unknownSettings(page(`\`${code}\``))).toEqual([expect.stringMatching(/^a\.md:1: there is no setting/)]);
});

test('settings of Naru and Kafka, and other names with dots, are accepted', () => {
  const names = `
    min.insync.replicas acks=all linger.ms=5 segment.bytes coordinator.connect session.disconnect.grace.ms
    num.io.threads sasl.jaas.config interceptor.classes remote.log.storage.system.enable=true group.protocol=consumer
    server.properties node.pid broker.ts client.ts group.property.test.ts consumer.poll message.headers.a error.type
    messaging.client.operation.duration 127.0.0.1:9092 process.env.HOME`;
  const spans = names
    .trim()
    .split(/\s+/)
    .map((name) => `\`${name}\``);
  expect(unknownSettings(page(`${spans.join(' ')}\n\`\`\`ts\nnode.client.id = broker.log.id;\n\`\`\``))).toEqual([]);
});

test('a flag must belong to the preceding command', () => {
  const commands = new Map([
    ['topics', new Set(['create', 'list', 'bootstrap-server'])],
    ['console-consumer', new Set(['topic', 'from-beginning'])],
    ['cluster', new Set(['help'])],
  ]);
  const problems = (text: string): string[] => unknownFlags(page(text), commands);
  const valid = `\`naru topics --create\`, \`--anything\`, \`node --test\`, \`naru broker --linger.ms=5\`, \`naru --version\`
\`\`\`sh
BS=a:1 bin/kafka-topics.sh --bootstrap-server $BS --list | sort --unique   # not --this
npx kafka-console-consumer.sh --topic a \\
  --from-beginning; jest --silent
naru cluster start --help
\`\`\``;
  expect(problems(valid)).toEqual([]);
  expect(problems('`naru topics --creat`')).toEqual(['a.md:1: topics has no flag --creat: see its --help']);
  expect(problems('\n`bin/kafka-topics.sh [--lost=1] --list`')).toEqual([expect.stringContaining('no flag --lost')]);
  expect(problems('```sh\nkafka-topics.sh --list \\\n  --lost\n```')).toEqual([expect.stringMatching(/^a\.md:2:/)]);
});

test.each([
  ['npm install naru', 1],
  ['npm i --save-dev pg @naru/testing', 1],
  ['use `npx naru`', 1],
  ['npx --yes kafka-topics.sh --list', 1],
  ['docker run --publish 9092:9092 naru:1.0.0', 1],
  ['docker run --pull never naru:1.0.0', 0],
  ['npm install ./naru-client-1.0.0.tgz /path/to/naru/naru-1.0.0.tgz', 0],
  ['npm pack -w @naru/client', 0],
])('%s downloads %i unpublished names', (text, count) => {
  expect(bareNames({ path: 'a.md', text })).toHaveLength(count);
});
