// The pages for users of the SDK name only methods, errors and settings that exist, and the index is complete.
import * as sdk from '@naru/client';
import { clientSettings } from '@naru/client/internal';
import { clientKeysWithoutEffect } from '@naru/config';
import { describe, expect, test } from 'vitest';
import { codeSpans, manualPages, read, readmes } from './pages.ts';

const sdkPages = [
  ...manualPages.filter((page) => /^docs\/(start\/(?!kafka-tutorials)|clients\/|streams\/overview)/.test(page)),
  'docs/reference/sdk.md',
  ...readmes,
];

/** The text under a heading of a page, up to the next heading. */
const section = (page: string, heading: string): string =>
  read(page).split(`\n## ${heading}\n`)[1]?.split('\n## ')[0] as string;

describe('names on the pages exist', () => {
  const settings = new Set(Object.values(clientSettings).flatMap((group) => Object.keys(group)));
  const named = sdkPages.flatMap((page) => codeSpans(read(page)));

  test.each(Object.entries({ client: sdk.Client, producer: sdk.Producer, consumer: sdk.Consumer, admin: sdk.Admin }))(
    'methods of %s',
    (name, subject) => {
      const methods = named
        .filter((span) => !settings.has(span) && !clientKeysWithoutEffect.has(span))
        .flatMap((span) =>
          [...span.matchAll(new RegExp(`(?<![\\w.])${name}\\.(\\w+)`, 'g'))].map((match) => match[1] as string),
        );
      expect(methods.length).toBeGreaterThan(name === 'client' ? 1 : 4);
      expect(methods.filter((method) => !(method in subject.prototype))).toEqual([]);
    },
  );

  test.each([
    ['docs/reference/sdk.md', 'Admin calls', 20],
    ['docs/clients/from-java.md', 'Admin', 5],
  ])('calls of the admin that %s lists', (page, heading, count) => {
    const calls = codeSpans(section(page, heading)).filter((span) => /^[a-z]+[A-Z]\w+$/.test(span));
    expect(calls.length).toBeGreaterThan(count);
    expect(calls.filter((call) => !(call in sdk.Admin.prototype))).toEqual([]);
  });

  test("methods of the consumer that are listed as Java's", () => {
    const methods = codeSpans(section('docs/clients/from-java.md', 'Consumer').split('\n|')[0] as string);
    expect(methods.length).toBeGreaterThan(15);
    expect(methods.filter((method) => !(method in sdk.Consumer.prototype))).toEqual([]);
  });

  test('errors', () => {
    const errors = named.flatMap((span) => (/^[A-Z]\w+Error$/.test(span) ? [span] : []));
    expect(errors.length).toBeGreaterThan(20);
    expect(errors.filter((name) => !(name in sdk) && !name.startsWith('KafkaJS') && name !== 'TypeError')).toEqual([]);
  });

  test("settings of Kafka's clients are ignored or rejected as the page says", () => {
    const [, ignored = '', rejected = ''] = section('docs/clients/from-java.md', 'Unsupported settings').split(
      /^\| (?=Ignored|Rejected)/m,
    );
    const isSetting = (span: string): boolean => /^[a-z]+(\.[a-z]+)+$/.test(span);
    const without = codeSpans(ignored).filter(isSetting);
    expect(without.length).toBeGreaterThan(10);
    expect(without.filter((name) => !clientKeysWithoutEffect.has(name))).toEqual([]);
    const not = codeSpans(rejected.split('\n\n')[0] as string).filter(isSetting);
    expect(not.length).toBeGreaterThan(2);
    const create = (name: string): unknown => {
      const client = new sdk.Client({ bootstrapServers: 'a:1', [name]: 'x', 'client.id': ['$', '{env:ID}'].join('') });
      return [client.producer(), client.admin()];
    };
    for (const name of not) expect(() => create(name), name).toThrow('cannot be used');
  });
});

test('the index links to every page of the manual', () => {
  const index = read('docs/README.md');
  const others = manualPages
    .filter((page) => page !== 'docs/README.md' && !read(page).startsWith('# Moved:'))
    .map((page) => page.slice('docs/'.length));
  expect(others.filter((page) => !index.includes(`](${page})`))).toEqual([]);
});
