import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { freePort, freePortOffset } from '../../harness/ports.ts';
import { launcher, Program, runTool } from '../../harness/processes.ts';
import { checkInstalledConnect } from '../../package/installed-connect.ts';
import { isListening } from '../harness/server-process.ts';
import { ConnectCluster } from '../harness/worker-process.ts';
import { readValues } from '../read-topic.ts';
import { patiently, slow } from './counting.ts';

let cwd: string;
beforeEach(() => {
  cwd = mkdtempSync(join(tmpdir(), 'naru-connect-commands-'));
});
afterEach(() => rmSync(cwd, { recursive: true, maxRetries: 3 }));

const example = (name: string): string => join(import.meta.dirname, `../../../config/connect-${name}.properties`);
const read = (name: string): string => readFileSync(join(cwd, name), 'utf8');
const write = (name: string, content: string): void => writeFileSync(join(cwd, name), content);

/** The example with a free port and the `plugin.path` that Kafka's quick start adds. */
function writeWorkerFile(servers: string, port: number): void {
  const file = readFileSync(example('standalone'), 'utf8').replace('localhost:9092', servers).replace('/tmp/', '');
  write('worker.properties', `${file}listeners=HTTP://127.0.0.1:${port}\nplugin.path=libs/connect-file-4.3.0.jar\n`);
}

it("follows Kafka's quick start, and continues in the background with JSON files", slow, async () => {
  await using cluster = await ConnectCluster.start();
  const port = await freePort();
  writeWorkerFile(cluster.brokers.bootstrapServers, port);
  write('test.txt', 'foo\nbar\n');
  await cluster.brokers.kill(1);
  const files = ['worker.properties', example('file-source'), example('file-sink')];
  await using worker = new Program(launcher('connect-standalone.sh'), files, { cwd });
  await expect.poll(async () => (await fetch(`http://127.0.0.1:${port}/health`)).status, patiently).toBe(503);
  await cluster.brokers.restart(1);
  await expect.poll(() => read('test.sink.txt'), patiently).toBe('foo\nbar\n');
  const [first] = await readValues(cluster.client, 'connect-test');
  expect(first).toBe('{"schema":{"type":"string","optional":false},"payload":"foo"}');
  expect(await worker.stop('SIGINT')).toBe(0);

  appendFileSync(join(cwd, 'test.txt'), 'Another line\n');
  const source = {
    name: 'local-file-source',
    'connector.class': 'FileStreamSource',
    file: 'test.txt',
    topic: 'connect-test',
  };
  const sink = { 'connector.class': 'FileStreamSink', file: 'test.sink.txt', topics: 'connect-test', 'tasks.max': 1 };
  write('in.json', `\uFEFF${JSON.stringify(source)}`);
  write('out.json', JSON.stringify({ name: 'local-file-sink', config: sink }));
  const started = await runTool('connect-standalone.sh', ['-daemon', 'worker.properties', 'in.json', 'out.json'], {
    cwd,
  });
  expect(started).toMatchObject({ status: 0, stdout: expect.stringMatching(/kill \d+ stops it/) });
  try {
    await expect.poll(() => read('test.sink.txt'), patiently).toBe('foo\nbar\nAnother line\n');
  } finally {
    process.kill(Number(/kill (\d+)/.exec(started.stdout)?.[1]), 'SIGKILL');
    await expect.poll(() => isListening(port), patiently).toBe(false);
  }
});

it('reports the problems of all connector files before it waits for brokers', slow, async () => {
  writeWorkerFile(`127.0.0.1:${await freePort()}`, await freePort());
  write('a.json', '{"password": hunter2}');
  write('b.properties', 'name=b\nconnector.class=FileStreamSource\ntasks.max=0\n');
  const sink = 'connector.class=FileStreamSink\n';
  write('d.properties', `name=d\n${sink}topics=a #b\ntopics=c\ntopics.regex=shop\\.t\n`);
  write('e.json', '{"name": "e",\n"topics": "a",\n"topics": "b"}');
  write('f.json', '{"name": "f", "config": {}, "field.exclude.list": "ssn"}');
  const files = ['worker.properties', 'a.json', 'b.properties', 'c.properties', 'd.properties', 'e.json', 'f.json'];
  const { status, stderr } = await runTool('connect-standalone.sh', files, { cwd });
  expect(status).toBe(1);
  for (const line of [/a\.json: .*not valid JSON/, /b\.prop.*'tasks\.max'/, /b\.prop.*"topic"/, /c\.properties/]) {
    expect(stderr).toMatch(line);
  }
  for (const line of [/d\.prop.*line 3 .*comment/, /d\.prop.*lines 3 and 4/, /d\.prop.*line 5 .*backslash/]) {
    expect(stderr).toMatch(line);
  }
  expect(stderr).toMatch(/e\.json: 'topics' has different values on lines 2 and 3/);
  expect(stderr).toMatch(/f\.json: 'field.exclude.list' would be ignored/);
  expect(stderr).not.toContain('hunter2');
});

it("runs the services of a local cluster and a user's connector from the bundle of the checkout", slow, async () => {
  await checkInstalledConnect(launcher('naru'), cwd, process.execPath);
});

it('protects the services of a secure cluster, and forwards requests with TLS and credentials', slow, async () => {
  const [offset, port] = [await freePortOffset(1, 1), await freePort()];
  const argv = `cluster start --brokers 1 --coordinators 1 --port-offset ${offset} --secure --connect --schema-registry`;
  await using stack = new AsyncDisposableStack();
  const cluster = new Program(launcher('naru'), argv.split(' '), { cwd });
  stack.defer(async () => void (await cluster.stop()));
  await cluster.waitUntilReady('the cluster', () => cluster.stdout.includes('Connect: '), patiently.timeout);
  const trust = 'listeners.https.ssl.truststore.location=.naru/security/ca.pem';
  const overrides = [`listeners=https://localhost:${port}`, trust, 'listeners.https.ssl.client.auth=required'];
  const second = ['.naru/connect/connect.properties', '--override', ...overrides];
  await using follower = new Program(launcher('connect-distributed.sh'), second, { cwd });
  await follower.waitUntilReady('the follower', () => follower.stdout.includes('ready'), patiently.timeout);

  const password = read('.naru/security/password');
  const pem = read('.naru/security/operator.pem');
  let identity = {};
  const call = (at: number, path: string, given: string, body?: object): Promise<string> =>
    new Promise((resolve, reject) => {
      const access = { ca: read('.naru/security/ca.pem'), ...identity, auth: `admin:${given}` };
      const options = { ...access, method: body ? 'PUT' : 'GET', headers: { 'content-type': 'application/json' } };
      request(`https://localhost:${at}${path}`, options)
        .on('response', async (response) => resolve(`${response.statusCode} ${await text(response)}`.trim()))
        .on('error', reject)
        .end(JSON.stringify(body));
    });
  await expect(call(port, '/', password)).rejects.toThrow();
  identity = { key: pem, cert: pem };
  write('in.txt', 'one\n');
  const config = { 'connector.class': 'FileStreamSource', file: 'in.txt', topic: 'lines' };
  expect(await call(port, '/connectors/in/config', 'wrong', config)).toMatch(/^401/);
  expect(await call(port, '/connectors/in/config', password, config)).toMatch(/^201/);
  await expect.poll(() => call(8083 + offset, '/connectors/in/topics', password), patiently).toContain('lines');
  expect(await call(8081 + offset, '/subjects', 'wrong')).toMatch(/^401/);
  expect(await call(8081 + offset, '/subjects', password)).toBe('200 []');

  // After the restart, the leader is the worker that requires a client certificate.
  appendFileSync(join(cwd, '.naru/connect/connect.properties'), trust);
  expect((await runTool('naru', ['cluster', 'restart', 'connect'], { cwd })).stdout).toContain('connect is running');
  expect(await call(8083 + offset, '/connectors/in/config', password, config)).toMatch(/^200/);
  expect((await runTool('naru', ['cluster', 'status'], { cwd })).stdout).toMatch(/^connect: https:.*running/m);
  expect(cluster.output + read('.naru/connect/node.log')).not.toContain(password);
});
