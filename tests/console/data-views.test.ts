import { readFile, rm, writeFile } from 'node:fs/promises';
import { parse } from 'csv-parse/sync';
import type { Browser } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import type { ConnectorDetail, Flow } from '../../services/console/src/api/applications.ts';
import type { RecordPage } from '../../services/console/src/api/records.ts';
import { findChromium, launchChromium } from '../harness/chromium.ts';
import { record } from '../schema-registry/harness.ts';
import { ConsoleTab, patience, phone } from './console-browser.ts';
import { countWords, type DataCluster, sendWithSchema, startDataCluster } from './data-cluster.ts';

const chromium = findChromium();
const markup = '<img src=x onerror=alert(1)><b>';

let shop: DataCluster;
let browser: Browser;
let admin: ConsoleTab;
/** The restricted user also verifies the layout of a phone. */
let reader: ConsoleTab;

beforeAll(async () => {
  if (chromium === undefined) return;
  [shop, browser] = await Promise.all([startDataCluster(), launchChromium(chromium)]);
  admin = await ConsoleTab.open(browser, shop.cluster, 'admin', { permissions: ['clipboard-read', 'clipboard-write'] });
  reader = await ConsoleTab.open(browser, shop.cluster, 'reader', phone);
}, 180_000);

afterAll(async () => {
  await browser?.close();
  await shop?.[Symbol.asyncDispose]();
});

afterEach(async () => {
  for (const tab of [admin, reader]) expect([...tab.surprises.splice(0), ...(await tab.flaws())]).toEqual([]);
});

async function expectValues(tab: ConsoleTab, values: readonly unknown[]): Promise<void> {
  await expect
    .poll(() => tab.page.locator('.message > summary > :last-child').allTextContents(), patience)
    .toEqual(values);
}

const openMessage = (tab: ConsoleTab, index = 0): Promise<void> =>
  tab.page.locator('.message > summary').nth(index).click();
const submit = (): Promise<void> => admin.page.locator('dialog [type=submit]').click();

async function act(button: string, fields: Parameters<ConsoleTab['fill']>[0] = {}): Promise<void> {
  await admin.button(button).click();
  await admin.fill(fields);
  await submit();
  await admin.page.locator('dialog').waitFor({ state: 'detached' });
}

test.skipIf(!chromium)(
  'a schema is registered after a preview of its compatibility, and deleted',
  async () => {
    const subject = 'drafts-value';
    const apply = async (): Promise<void> => {
      await admin.button('Apply').click();
      await admin.page.locator('dialog').waitFor({ state: 'detached' });
    };
    const preview = async (button: string, fields: Parameters<ConsoleTab['fill']>[0], text: string): Promise<void> => {
      await admin.button(button).click();
      await admin.fill(fields);
      await admin.button('Preview').click();
      await admin.see(text, 'dialog');
    };
    await admin.visit('/schemas');
    await preview('Register schema', { Subject: subject, Schema: '"int"' }, 'first version');
    await apply();
    await admin.row(subject).getByRole('link').click();
    await preview('Register version', { Schema: '"string"' }, 'is not compatible');
    await preview('Back', { Schema: '"long"' }, 'Register version 2');
    await apply();
    await admin.see('The latest is 2');
    await preview('Delete schema', { Versions: ['All versions'], 'Delete permanently': true }, 'no longer decode');
    await admin.page.locator('dialog input:visible').fill(subject);
    await apply();
    await expect(shop.registry.versions(subject, { deleted: true })).rejects.toThrow('404');
  },
  180_000,
);

test.skipIf(!chromium)(
  'the topic of the registry is internal under any name',
  async () => {
    await admin.visit('/topics/catalog');
    await admin.see('internal');
    await admin.button('Delete topic').click();
    await admin.see('All schemas will be lost', 'dialog');
  },
  180_000,
);

describe.skipIf(!chromium)('messages', () => {
  test('markup stays text, and undecodable and large records are shown in part', async () => {
    const topic = 'orders-odd';
    await shop.createTopics([topic]);
    const values = [
      `{"id":12345678901234567890,"${markup}":"a\u202eb"}`,
      Buffer.from('\0\0\0\x01\0ab'),
      '{"a":',
      null,
      `["${'x'.repeat(900_000)}"]`,
    ];
    for (const value of values) await shop.producer.send({ topic, key: markup, value, headers: { [markup]: markup } });
    await reader.visit(`/topics/${topic}/messages`);
    for (const index of values.keys()) await openMessage(reader, index);
    await reader.see(`"id": 12345678901234567890, "${markup}": "aU+202Eb"`);
    await reader.see(markup + markup, '[aria-label=Headers]');
    const texts = [
      'the registry has no schema 256',
      '00 00 00 01 00 61 62',
      'not valid JSON',
      'tombstone',
      'too large to show',
    ];
    for (const text of texts) await reader.see(text);
    expect(await reader.page.getByRole('button', { name: /Produce|send/i }).count()).toBe(0);
    await admin.visit(`/topics/${topic}/messages`);
    await openMessage(admin);
    await admin.button('Copy value').click();
    await expect
      .poll(() => admin.page.evaluate('navigator.clipboard.readText().then((t) => t.length)'), patience)
      .toBe(900_004);
  });

  test('open and aborted transactions are shown as such, and a live view follows their end', async () => {
    const topic = 'orders-pending';
    await shop.createTopics([topic]);
    const begin = async (transactionalId: string, value: string) => {
      const transaction = await shop.client.producer({ transactionalId }).transaction();
      await transaction.send({ topic, value });
      return transaction;
    };
    await (await begin('first', '1')).commit();
    await (await begin('first', '2')).abort();
    const open = await begin(markup, '3');
    await (await begin('first', '4')).abort();
    await (await begin('first', '5')).commit();
    await admin.visit(`/topics/${topic}/messages?live=true`);
    await expectValues(admin, ['5', 'Aborted4', 'Open transaction3', 'Aborted2', '1']);
    await admin.see(`A transaction is open: ${markup} in partition 0`);
    await reader.visit(`/topics/${topic}/messages`);
    await reader.fill({ Transactions: ['Committed only'] });
    await expectValues(reader, ['1']);
    await reader.see(/A transaction is open: producer \d+ in/);
    await open.commit();
    await expectValues(admin, ['5', 'Aborted4', '3', 'Aborted2', '1']);
    await admin.visit('/topics/__transaction_state/messages?where=key.transactionalId=first');
    await admin.see('{"transactionalId":"first"}');
  });

  test('a message is produced in a format, sent again, and shown in a chosen format', async () => {
    await shop.createTopics(['numbers']);
    await admin.visit('/topics/numbers/messages');
    await admin.button('Produce a message').click();
    await admin.button('Add header').click();
    await admin.page.locator('dialog').getByLabel('Value format').selectOption('Long');
    await admin.fill({ Key: 'k', Value: '1.5', 'Header name': 'h', 'Header value': 'v' });
    await submit();
    await admin.see('the value is not a valid Long', 'dialog');
    await admin.fill({ Value: '184' });
    await submit();
    await openMessage(admin);
    await act('Send again');
    await expectValues(admin, ['184', '184']);
    await admin.fill({ 'Value format': ['Hexadecimal'], 'Field filter': 'offset = 1 and key = k and headers.h = v' });
    await admin.page.keyboard.press('Enter');
    await expectValues(admin, ['00 00 00 00 00 00 00 b8 ']);
  });
});

describe.skipIf(!chromium)('searches', () => {
  const topic = 'orders-many';

  beforeAll(async () => {
    await shop.createTopics([topic], 3);
    for (let n = 0; n < 1_500; n++)
      void shop.producer.send({ topic, key: `=${n}`, value: JSON.stringify({ n, pad: 'x'.repeat(3_000) }) });
    await shop.producer.flush();
  });

  test('a search shows its progress, and can be stopped and continued', async () => {
    // The second request never returns, as in a large topic.
    await reader.page.route(/after=/, () => {}, { times: 1 });
    await reader.visit(`/topics/${topic}/messages?where=n>=1430`);
    await reader.see('50 messages found');
    await Promise.all([reader.page.waitForRequest(/after=/), reader.button('Continue').click()]);
    await reader.see(/\d+%/, '.progress-line');
    await Promise.all([reader.page.waitForEvent('requestfailed'), reader.button('Stop').click()]);
    await reader.button('Continue').click();
    await reader.see('70 messages found');
    await reader.fill({ 'Field filter': 'alert(1)' });
    await reader.button('Search').click();
    await reader.see('at character 6', '[role=alert]');
  });

  test('a download has all matches in full', async () => {
    await reader.visit(`/topics/${topic}/messages?where=n<700`);
    const download = async (format: string): Promise<string> => {
      await reader.button('Download messages').click();
      await reader.fill({ Format: [format] });
      const [file] = await Promise.all([reader.page.waitForEvent('download'), reader.button('Download').click()]);
      return readFile(await file.path(), 'utf8');
    };
    const numbers = (await download('JSON lines'))
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line).value.n);
    expect(numbers.sort((a, b) => a - b)).toEqual([...Array(700).keys()]);
    const rows = parse<Record<string, string>>(await download('CSV'), { bom: true, columns: true });
    expect(rows.filter(({ key, value }) => key === `'=${JSON.parse(value!).n}`)).toHaveLength(700);
  });
});

describe.skipIf(!chromium)('schemas', () => {
  const id = { name: 'id', type: 'long' };

  test.each([
    ['orders-avro', 'Avro', record('Order', id, { name: 'note', type: ['null', 'string'] }).schema],
    ['orders-proto', 'Protobuf', 'syntax = "proto3"; message Order { int64 id = 1; string note = 2; }'],
    ['orders-json', 'JSON Schema', '{"type":"object","properties":{"id":{"type":"integer"}}}'],
  ] as const)('%s is decoded, filtered and edited', async (topic, type, schema) => {
    await shop.createTopics([topic]);
    for (const id of [1, 9007199254740993n]) await sendWithSchema(shop, topic, [type, schema], { id, note: markup });
    await admin.visit(`/topics/${topic}/messages?where=id>1`);
    await openMessage(admin);
    await admin.see(`${type}, schema `);
    await admin.button('Edit and send').click();
    const value = admin.page.getByRole('textbox', { name: 'Value' });
    await value.fill('{"id":"x","note":"b"}');
    await submit();
    await admin.see('does not match the schema', 'dialog');
    await value.fill('{"id":2,"note":"b"}');
    await submit();
    await expectValues(admin, ['{"id":2,"note":"b"}', `{"id":9007199254740993,"note":"${markup}"}`]);
  });

  test('versions are compared, and a user sees only the subjects of readable topics', async () => {
    await shop.createTopics(['orders']);
    for (const subject of ['orders-value', 'salaries-value', markup]) {
      await shop.registry.register(subject, record('Order', id, { name: 'fax', type: 'string' }));
      await shop.registry.register(subject, record('Order', id, { name: 'to', type: 'string', default: markup }));
    }
    await admin.visit('/schemas');
    await admin.row(markup).getByRole('link').click();
    await admin.see(markup, 'ins');
    await admin.see('"fax"', 'del');
    await admin.see('1 line added, 1 removed');
    await reader.visit('/schemas?subject=salaries-value');
    await reader.see('Read', '[role=alert]');
    await reader.visit('/schemas');
    await reader.see('orders-value');
    expect(await reader.row(/salaries|img/).count()).toBe(0);
    await reader.page.getByRole('link', { name: 'orders-value' }).click();
    await reader.fill({ Version: ['Version 1'] });
    await reader.see('"fax"', '.schema-text > span');
  });
});

describe.skipIf(!chromium)('connectors', () => {
  test('a connector is created, restarted, edited, paused and deleted without revealing its secret', async () => {
    await shop.createTopics(['exports']);
    await writeFile(shop.file('fault'), markup);
    await admin.visit('/connectors');
    await admin.button('Create connector').click();
    await admin.see('FileStreamSink');
    await admin.fill({ 'File or package': './warehouse.mjs' });
    await admin.button('Continue').click();
    await admin.button('Review').click();
    await admin.see('Correct these settings: name');
    await admin.page.evaluate("document.querySelectorAll('main details').forEach((group) => { group.open = true; })");
    await admin.fill({ name: 'dwh', topics: 'exports', pin: 'tiger-4711', 'fault.file': shop.file('fault') });
    await admin.fill({ 'errors.restart.max': '0' });
    await act('Review');
    await admin.see(`Task 0 has failed. Error: ${markup} with [hidden]`);
    expect(await admin.flaws()).toEqual([]);
    const first = await shop.api.get<ConnectorDetail>('connector?name=dwh');
    const responses = [first, await shop.api.get('connectors'), await shop.api.post('connector-form', first)];
    await rm(shop.file('fault'));
    await act('Restart task 0');
    await admin.see('Running', '.page-head');
    await admin.button('Edit').click();
    await admin.page.getByText('Common', { exact: false }).first().click();
    await admin.fill({ 'tasks.max': '2' });
    await act('Review');
    // The tasks run only with the original PIN.
    await admin.see('2 of 2');
    await expect(shop.api.post('connector', first)).rejects.toThrow('409 ');
    for (const [action, state] of Object.entries({ Pause: 'Paused', Resume: 'Running', Restart: 'Running' })) {
      await act(`${action} connector`);
      await admin.see(state, '.page-head');
    }
    await expect(shop.api.post('connector-action?name=dwh&action=delete', {})).rejects.toThrow('400 ');
    await act('Delete connector', { 'Type dwh to confirm': 'dwh' });
    await admin.see('No connectors.');
    const audited = async (): Promise<string> => JSON.stringify(await shop.cluster.auditEntries());
    await expect.poll(audited, patience).toContain('"change":"delete"');
    expect(JSON.stringify(responses) + (await audited())).not.toContain('tiger');
  });

  test('a restricted user can neither see nor change connectors', async () => {
    await reader.visit('/connectors');
    await reader.see(/describe-?configs/i);
    await expect((await shop.cluster.signIn('reader')).get('connectors')).rejects.toThrow('403 ');
    const api = await shop.cluster.signIn('nobody');
    const entry = { principal: 'User:nobody', operation: 'describe-configs' } as const;
    await shop.client
      .admin()
      .createAcls([{ pattern: { type: 'cluster', name: 'kafka-cluster' }, entry }])
      .orThrow();
    await expect.poll(() => api.get('connectors'), patience).toBeInstanceOf(Array);
    for (const path of ['connector', 'connector-form', 'connector-action?name=dwh&action=pause']) {
      await expect(api.post(path, {})).rejects.toThrow(/^403 .*Alter/);
    }
  });
});

describe.skipIf(!chromium)('applications', () => {
  test.each(['classic', 'streams'] as const)(
    '%s group: the restoration and the results of a word count',
    async (protocol) => {
      const id = `orders-${protocol}`;
      const [input, output, changelog] = [`${id}-in`, `${id}-out`, `${id}-counts-changelog`];
      await shop.createTopics([input, output]);
      await shop.client
        .admin()
        .createTopics([{ name: changelog, partitions: 1, configs: { 'cleanup.policy': 'compact' } }])
        .orThrow();
      const count = { topic: changelog, key: 'naru', value: Buffer.from('00000000000000b7', 'hex') };
      await shop.producer.send(count);
      await shop.producer.send({ topic: input, value: 'naru' });
      // The restoration waits for this transaction.
      const open = await shop.client.producer({ transactionalId: id }).transaction();
      await open.send(count);
      await using _ = countWords(shop, id, [input, output], protocol);
      await expect
        .poll(() => shop.api.get(`streams-application?id=${id}`), patience)
        .toMatchObject({ inputs: [input], outputs: [output], tasks: [{ state: 'running' }, { restored: 1 }] });
      await reader.visit('/streams');
      await reader.page.getByRole('link', { name: id, exact: true }).click();
      await reader.see('1_0Restoring1 of 2');
      await open.abort();
      await admin.visit(`/topics/${output}/messages?live=true`);
      await expectValues(admin, ['184']);
      await admin.visit('/topics/__consumer_offsets/messages?where=key.kind=offset&live=true');
      await admin.see(`"topic":"${input}"`);
    },
  );

  test('the flow links connectors, topics, applications and groups, as far as the user may see them', async () => {
    await shop.createTopics(['orders-lines', 'hidden-counts']);
    await writeFile(shop.file('lines.txt'), 'a b\n');
    const source = { name: 'hidden-file', 'connector.class': 'FileStreamSource', file: shop.file('lines.txt') };
    await shop.api.post('connector', { settings: { ...source, topic: 'orders-lines' } });
    await shop.client
      .admin()
      .alterGroupOffsets(markup, [{ topic: 'hidden-counts', partition: 0, offset: 0n }])
      .orThrow();
    await using _ = countWords(shop, 'orders-words', ['orders-lines', 'hidden-counts']);
    await expect
      .poll(() => shop.api.get('streams-application?id=orders-words'), patience)
      .toMatchObject({ outputs: ['hidden-counts'], summary: 'Running' });
    const chain = ['hidden-file', 'orders-lines', 'orders-words', 'hidden-counts', markup];
    const leftToRight =
      "[...document.querySelectorAll('.flow a')].sort((a, b) => a.offsetLeft - b.offsetLeft).map((a) => a.title)";
    for (const [tab, names] of [
      [admin, chain],
      [reader, chain.slice(1, 3)],
    ] as const) {
      await tab.visit('/flow?search=orders-words');
      await expect.poll(() => tab.page.evaluate(leftToRight), patience).toEqual(names);
      expect(await tab.flaws()).toEqual([]);
      await tab.page.getByRole('link', { name: /^Streams orders-words/ }).press('Enter');
      await tab.see('1_0Running');
    }
    expect(await reader.page.textContent('main')).not.toContain('hidden');
  });
});

test.skipIf(!chromium)('without Connect and the registry, the views show what remains and name the cause', async () => {
  await shop.createTopics(['late']);
  await sendWithSchema(shop, 'late', ['Avro', record('Late', { name: 'n', type: 'int' }).schema], { n: 1 });
  await shop.stopServices();
  expect((await shop.api.get<Flow>('flow')).problems).toEqual([expect.stringContaining('Connect is not available')]);
  expect((await shop.api.get<RecordPage>('topics/late/records')).records).toMatchObject([
    { value: { kind: 'binary' } },
  ]);
  await admin.visit('/topics/late/messages?where=n=1');
  await admin.see('could not decode 1 message: the schema registry is not available');
});
