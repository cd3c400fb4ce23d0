import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import { text } from 'node:stream/consumers';
import { CertificateAuthority } from '@naru/runtime/certificates';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { Properties } from '../../../services/connect/src/api/plugin.ts';
import {
  type ObservedTask,
  startTestWorker,
  type TestWorker,
} from '../../../services/connect/src/testing/test-worker.ts';
import { freePort } from '../../harness/ports.ts';
import { createTopic } from '../../harness/topics.ts';
import { isListening } from '../harness/server-process.ts';
import { ConnectCluster } from '../harness/worker-process.ts';
import { readTopic, readValues } from '../read-topic.ts';

let cluster: ConnectCluster;
let worker: TestWorker;

beforeAll(async () => {
  cluster = await ConnectCluster.start();
  const json = { 'value.converter': 'JsonConverter', 'value.converter.schemas.enable': 'false' };
  worker = await startTestWorker({ properties: { 'bootstrap.servers': cluster.brokers.bootstrapServers, ...json } });
}, 120_000);

afterAll(async () => {
  await worker[Symbol.asyncDispose]();
  await cluster[Symbol.asyncDispose]();
}, 120_000);

const soon = <T>(read: () => T) => expect.poll(read, { timeout: 60_000 });

interface Request {
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

type Reply = [status: number, body?: string | Buffer, headers?: Record<string, string>];

async function serve(respond: (request: Request, index: number) => Reply) {
  const requests: Request[] = [];
  const port = await freePort();
  const server = createServer(async (incoming, outgoing) => {
    const request = { path: incoming.url ?? '', headers: incoming.headers, body: await text(incoming).catch(() => '') };
    const [status, body, headers] = respond(request, requests.push(request) - 1);
    outgoing.writeHead(status, headers).end(body);
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return { url: `http://127.0.0.1:${port}`, requests };
}

/** Starts a connector on a new topic of the same name. */
async function start(type: string, name: string, config: Properties): Promise<ObservedTask> {
  await createTopic(cluster.client, { name, partitions: 1 });
  const task = await worker.start({
    name,
    'connector.class': type,
    [type === 'HttpSink' ? 'topics' : 'topic']: name,
    ...config,
  });
  onTestFinished(() => task.stop());
  return task;
}

async function startSink(topic: string, values: readonly string[], config: Properties): Promise<ObservedTask> {
  const task = await start('HttpSink', topic, config);
  await using producer = cluster.client.producer();
  await producer.sendMany(values.map((value) => ({ topic, key: `a/${value}`, value })));
  return task;
}

describe('HttpSink', { timeout: 120_000 }, () => {
  it('sends the date of a change event as text', async () => {
    const { url, requests } = await serve(() => [204]);
    const schema = { type: 'struct', fields: [{ field: 'day', type: 'int32', name: 'io.debezium.time.Date' }] };
    const config = { 'http.url': url, 'value.converter': 'JsonConverter', 'value.converter.schemas.enable': 'true' };
    await startSink('days', [JSON.stringify({ schema, payload: { day: 21_945 } })], config);
    await soon(() => requests.map(({ body }) => body)).toEqual(['{"day":"2030-01-31"}']);
  });

  it('sends keys, headers and credentials, and repeats only the request that failed', async () => {
    const { url, requests } = await serve((_, index) => [index === 1 ? 503 : 204]);
    const config = {
      'http.url': `${url}/\${topic}/\${key}`,
      'http.bearer.token': 'token',
      'http.header.X-Team': 'a, b',
    };
    await startSink('single', ['1', '2', '3'], config);
    await soon(() => requests.map(({ body }) => body)).toEqual(['1', '2', '2', '3']);
    const headers = { authorization: 'Bearer token', 'x-team': 'a, b', 'content-type': 'application/json' };
    expect(requests[0]).toMatchObject({ path: '/single/a%2F1', headers });
  });

  it('finds the refused record of a batch', async () => {
    const { url, requests } = await serve(({ body }) => [body.includes('3') ? 422 : 200]);
    const errors = { 'errors.tolerance': 'all', 'errors.deadletterqueue.topic.name': 'dead' };
    await startSink('batch', [...'12345'], { 'http.url': url, 'http.body.format': 'lines', ...errors });
    await soon(() => readValues(cluster.client, 'dead')).toEqual(['3']);
    await soon(() => requests.map(({ body }) => (body.includes('3') ? '' : body)).join('')).toBe('1\n2\n4\n5\n');
  });

  it.each([302, 401, 404])('skips nothing after status %i, and does not log the path', async (status) => {
    const { url, requests } = await serve((_, index) => [index === 0 ? status : 200, '', { location: '/moved' }]);
    await startSink(`status-${status}`, ['1'], { 'http.url': `${url}/private-path`, 'errors.tolerance': 'all' });
    await soon(() => requests.map(({ path }) => path)).toEqual(['/private-path', '/private-path']);
    expect(worker.logs()).toContain(`status ${status}`);
    expect(worker.logs()).not.toContain('private-path');
  });

  it('obeys Retry-After', async () => {
    const { url, requests } = await serve(() => [429, '', { 'retry-after': '600' }]);
    const task = await startSink('limited', ['1'], { 'http.url': url });
    await soon(() => task.status()?.trace).toContain('asked for a pause');
    expect(requests).toHaveLength(1);
  });

  it('names all invalid settings', async () => {
    const config = { 'http.url': 'localhost', 'http.header.X': 'a\r\nb: c' };
    await expect(start('HttpSink', 'invalid', config)).rejects.toThrow(/http\.url.*http\.header\.X/s);
  });
});

describe('HttpSource', { timeout: 120_000 }, () => {
  it('continues after a long id, omits a repeated record, and does not skip a damaged page', async () => {
    const [first, second] = ['{"id":9007199254740993}', '{"id":"a&b"}'];
    const pages = [`\uFEFF{"data":[${first}]}`, '<html>', `{"data":[${first},${second}]}`];
    const { url, requests } = await serve((_, index) => [200, pages[index] ?? '{"data":null}']);
    const pointers = { 'http.records.pointer': '/data', 'http.offset.pointer': '/id' };
    await start('HttpSource', 'pages', { 'http.url': `${url}/?\${offset}`, ...pointers, 'errors.tolerance': 'all' });
    await soon(() => requests.slice(1, 4).map(({ path }) => path)).toEqual([
      '/?9007199254740993',
      '/?9007199254740993',
      '/?a%26b',
    ]);
    await soon(() => readValues(cluster.client, 'pages')).toEqual([first, second]);
  });

  it.for([
    ['fail', ['"Müller"', '"end"']],
    ['allow', ['"Müller"', '"M\ufffdller"', '"end"']],
  ] as const)('uses the declared charset, and handles invalid text with %s', async ([mode, values]) => {
    const latin1 = Buffer.from('"Müller"', 'latin1');
    const declared = { 'content-type': 'application/json; charset=ISO-8859-1' };
    const replies: Reply[] = [
      [200, latin1, declared],
      [200, latin1],
      [200, '"end"'],
    ];
    const { url } = await serve((_, index) => replies[index] ?? [200]);
    const config = { 'http.url': url, 'poll.interval.ms': '20', 'errors.tolerance': 'all' };
    await start('HttpSource', mode, mode === 'fail' ? config : { ...config, 'lossy.conversions': mode });
    await soon(() => readValues(cluster.client, mode)).toEqual(values);
  });

  it('writes every response if there are no offsets', async () => {
    const { url } = await serve((_, index) => [200, ['{"cpu":1}', '<html>', '{"cpu":1}'][index] ?? '']);
    await start('HttpSource', 'samples', { 'http.url': url, 'poll.interval.ms': '20', 'errors.tolerance': 'all' });
    await soon(() => readValues(cluster.client, 'samples')).toEqual(['{"cpu":1}', '{"cpu":1}']);
  });
});

it.for([
  ['RequestTimeout', 'RUNNING'],
  ['InvalidArgument', 'RESTARTING'],
])('S3Sink classifies %s with status 400 by its name', { timeout: 120_000 }, async ([code, state]) => {
  const { url } = await serve(({ body }) =>
    body ? [400, `<Error><Code>${code}</Code></Error>`] : [200, '<ListBucketResult/>'],
  );
  await createTopic(cluster.client, { name: `${code}`, partitions: 1 });
  await using producer = cluster.client.producer();
  await producer.send({ topic: `${code}`, value: '1' });
  const task = await worker.start({
    ...{ name: `${code}`, topics: `${code}`, 'connector.class': 'S3Sink', 'flush.size': '1' },
    ...{ 'store.url': url, 's3.bucket.name': 'b', 'aws.access.key.id': 'test', 'aws.secret.access.key': 'secret' },
  });
  onTestFinished(() => task.stop());
  await soon(() => task.statuses.find(({ trace }) => trace?.includes(`: ${code}:`))?.state).toBe(state);
});

describe('WebhookSource', { timeout: 120_000 }, () => {
  async function startWebhook(name: string, config: Properties, scheme = 'http') {
    const port = await freePort();
    const url = `${scheme}://127.0.0.1:${port}`;
    const task = await start('WebhookSource', name, { listeners: url, ...config });
    await soon(() => isListening(port)).toBe(true);
    const post = async (body: string | Uint8Array<ArrayBuffer>, headers = {}): Promise<string> => {
      const response = await fetch(url, { method: 'POST', body, headers });
      return `${response.status} ${await response.text()}`;
    };
    return { task, url, port, post };
  }

  it('checks signatures, and has written the records when it responds', async () => {
    const config = { 'webhook.signature.secret': 'shared', 'webhook.headers': 'X-Event' };
    const { post, task, port } = await startWebhook('signed', config);
    const signature = `sha256=${createHmac('sha256', 'shared').update('[1,2]').digest('hex')}`;
    const headers = { 'x-hub-signature-256': signature, 'x-event': 'push' };
    expect(await post('[1,2]')).toMatch(/^401/);
    expect(await post('[1,3]', headers)).toMatch(/^401/);
    expect(await post('[1,2]', headers)).toBe('200 {"written":2,"skipped":0}');
    const records = await readTopic(cluster.client, 'signed');
    expect(records.map((one) => `${one.value} ${one.headers}`)).toEqual(['1 X-Event,push', '2 X-Event,push']);
    await task.stop();
    expect(await isListening(port)).toBe(false);
  });

  it('refuses a bad body as a whole, and keeps running', async () => {
    const { post } = await startWebhook('bad', { 'http.key.pointer': '/k' });
    expect(await post('{')).toMatch(/^400.*not valid JSON/);
    expect(await post(Uint8Array.of(34, 255, 34))).toMatch(/^400.*UTF-8/);
    expect(await post('[{"k":1},{}]')).toMatch(/^400.*no value at \/k/);
    expect(await post(JSON.stringify(Array(10_001).fill({ k: 1 })))).toMatch(/^413/);
    expect(await post(' '.repeat(1_000_001))).toMatch(/^413/);
    expect(await post('{"k":2}')).toMatch(/^200/);
    expect(await readValues(cluster.client, 'bad')).toEqual(['{"k":2}']);
  });

  it('responds with 503 while it cannot write', async () => {
    const { post, task } = await startWebhook('paused', {
      'webhook.timeout.ms': '300',
      'webhook.max.pending.requests': '1',
    });
    task.setPaused(true);
    await soon(() => task.status()?.state).toBe('PAUSED');
    await soon(async () => (await Promise.all([post('1'), post('2')])).sort().join()).toMatch(
      /^503.*in time.*503.*too many/,
    );
    task.setPaused(false);
    await soon(() => post('3')).toMatch(/^200/);
  });

  it('receives from HttpSink over TLS with a token', async () => {
    const authority = new CertificateAuthority();
    const { key, certificate } = authority.issue({ subject: [['CN', 'webhook']], names: ['127.0.0.1'] });
    const tls = {
      'listeners.https.ssl.keystore.key': key,
      'listeners.https.ssl.keystore.certificate.chain': certificate,
    };
    const { url } = await startWebhook('secured', { ...tls, 'rest.bearer.token': 'right' }, 'https');
    const config = { 'http.url': url, 'ssl.truststore.certificates': authority.certificate };
    const refused = await startSink('wrong-token', ['1'], { ...config, 'http.bearer.token': 'other' });
    await soon(() => refused.statuses.map(({ trace }) => trace).join()).toContain('status 401');
    await startSink('right-token', ['2'], { ...config, 'http.bearer.token': 'right' });
    await soon(() => readValues(cluster.client, 'secured')).toEqual(['2']);
  });
});
