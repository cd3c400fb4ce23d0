// The pages for users of the SDK name only what exists, and their samples compile.
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import * as sdk from './index.ts';
import { settingsWithoutEffect } from './unsupported-settings.ts';

const root = join(import.meta.dirname, '../../..');
const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const pages = [
  'clients/producer',
  'clients/consumer',
  'clients/consumer-groups',
  'clients/admin-client',
  'clients/serialization',
  'streams/overview',
  'clients/observability',
  'clients/from-kafkajs',
  'clients/from-java',
].map((name) => `docs/${name}.md`);
const texts = [...pages, 'README.md', 'services/client/README.md', 'services/testing/README.md'].map((path) => ({
  path,
  text: read(path),
}));

/** Only their samples are checked here: the names on them are not the SDK's. */
const streamsTexts = ['operators', 'asynchronous-functions', 'errors', 'threads', 'monitoring']
  .map((name) => `docs/streams/${name}.md`)
  .map((path) => ({ path, text: read(path) }));

const blocks = /^```(\w*)\n([\s\S]*?)^```$/gm;
/** The code spans of a text. */
const spans = (text: string): string[] =>
  [...text.replaceAll(blocks, '').matchAll(/`([^`\n]+)`/g)].map((match) => match[1] as string);
/** The text under a heading of a page, up to the next one. */
const section = (page: string, heading: string): string =>
  read(page).split(`\n## ${heading}\n`)[1]?.split('\n## ')[0] as string;

describe('names on the pages exist', () => {
  const settings = new Set(Object.values(sdk.clientSettings).flatMap((group) => Object.keys(group)));
  const named = texts.flatMap(({ text }) => spans(text));

  test.each(Object.entries({ client: sdk.Client, producer: sdk.Producer, consumer: sdk.Consumer, admin: sdk.Admin }))(
    'methods of %s',
    (name, subject) => {
      const methods = named
        .filter((span) => !settings.has(span) && settingsWithoutEffect({ [span]: '' }).length === 0)
        .flatMap((span) =>
          [...span.matchAll(new RegExp(`(?<![\\w.])${name}\\.(\\w+)`, 'g'))].map((match) => match[1] as string),
        );
      expect(methods.length).toBeGreaterThan(name === 'client' ? 1 : 4);
      expect(methods.filter((method) => !(method in subject.prototype))).toEqual([]);
    },
  );

  test.each([
    ['docs/clients/admin-client.md', 'Calls', 20],
    ['docs/clients/from-java.md', 'Admin', 5],
  ])('calls of the admin that %s lists', (page, heading, count) => {
    const calls = spans(section(page, heading)).filter((span) => /^[a-z]+[A-Z]\w+$/.test(span));
    expect(calls.length).toBeGreaterThan(count);
    expect(calls.filter((call) => !(call in sdk.Admin.prototype))).toEqual([]);
  });

  test('errors', () => {
    const errors = named.flatMap((span) => (/^[A-Z]\w+Error$/.test(span) ? [span] : []));
    expect(errors.length).toBeGreaterThan(20);
    expect(errors.filter((name) => !(name in sdk) && !name.startsWith('KafkaJS') && name !== 'TypeError')).toEqual([]);
  });

  test("settings of Kafka's clients are ignored or refused as the page says", () => {
    const [, ignored = '', refused = ''] = section('docs/clients/from-java.md', 'Unsupported settings').split(
      /^\| (?=ig|re)/m,
    );
    const isSetting = (span: string): boolean => /^[a-z]+(\.[a-z]+)+$/.test(span);
    const without = spans(ignored).filter(isSetting);
    expect(without.length).toBeGreaterThan(10);
    expect(without.filter((name) => settingsWithoutEffect({ [name]: 'x' }).length === 0)).toEqual([]);
    const not = spans(refused.split('\n\n')[0] as string).filter(isSetting);
    expect(not.length).toBeGreaterThan(2);
    for (const name of not)
      expect(() => new sdk.Client({ bootstrapServers: 'a:1', [name]: 'x' }), name).toThrow('cannot be used');
  });
});

/** What the samples use without creating it. */
const context = `
import type { Admin, Client, Consumer, Producer, ProducerRecord } from '@naru/client';

declare global {
  const client: Client;
  const producer: Producer;
  const consumer: Consumer;
  const admin: Admin;
  const records: Iterable<ProducerRecord>;
  function handle(record: unknown, signalOrContext?: object): Promise<void>;
}
`;

/** The package `naru` exists only after it was built: the samples get its sources. */
const sources = {
  naru: [join(root, 'services/client/src/index.ts')],
  'naru/opentelemetry': [join(root, 'services/client/src/opentelemetry/index.ts')],
  'naru/streams': [join(root, 'services/streams/src/index.ts')],
  'naru/testing': [join(root, 'services/testing/src/index.ts')],
};

test('samples compile', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'naru-samples-'));
  try {
    await symlink(join(root, 'node_modules'), join(directory, 'node_modules'));
    const files = new Map([['context.ts', context]]);
    for (const { path, text } of [...texts, ...streamsTexts]) {
      for (const { 1: language, 2: code, index } of text.matchAll(blocks)) {
        const line = text.slice(0, index).split('\n').length;
        if (language === 'ts') files.set(`${path.replaceAll('/', '_')}_${line}.ts`, `${code}export {};\n`);
      }
    }
    expect(files.size).toBeGreaterThan(20);
    for (const [name, code] of files) await writeFile(join(directory, name), code);
    const compilerOptions = { noUnusedLocals: false, skipLibCheck: true, paths: sources };
    const project = { extends: join(root, 'tsconfig.json'), compilerOptions, include: ['*.ts'], exclude: [] };
    await writeFile(join(directory, 'tsconfig.json'), JSON.stringify(project));
    await writeFile(join(directory, 'package.json'), '{"type":"module"}');
    const compiler = join(root, 'node_modules/typescript/bin/tsc');
    const { stdout } = await promisify(execFile)(process.execPath, [compiler, '-p', directory]).catch((error) => error);
    expect(stdout).toBe('');
  } finally {
    await rm(directory, { recursive: true });
  }
});
