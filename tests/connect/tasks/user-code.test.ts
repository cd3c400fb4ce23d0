import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { eventually, Fixture, offsetsOf } from './fixture.ts';

const fixture = new Fixture();

function writeFiles(directory: string, files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text);
  }
}

it('runs a TypeScript connector with a transform from a package', async () => {
  const worker = await fixture.cluster.startWorker();
  writeFiles(worker.directory, {
    // This is what `npm init` writes.
    'package.json': '{"type":"commonjs"}',
    'feed.ts': `import { source } from 'naru/connect';
      export const Feed = source({
        config: { count: { type: 'int', required: true } },
        async *read({ config, gauge }) {
          gauge('answer', 42);
          for (let id: number = 1; id <= config.count; id++) yield { partition: {}, offset: { id }, value: id };
        },
      });`,
    'node_modules/steps/package.json': '{"type":"module","exports":{"import":"./main.js"}}',
    'node_modules/steps/main.js': 'export const odd = (r) => (r.value % 2 ? [r, { ...r, value: -r.value }] : null);',
  });
  const config = { 'connector.class': './feed.ts', topic: 'feed', transforms: 'a', 'transforms.a.type': 'steps#odd' };
  const invalid = { ...config, 'transforms.a.type': 'steps#even', 'key.converter': 'absent#A' };
  await expect(worker.putConnector('feed', invalid)).rejects.toThrow(/npm install absent.*steps#odd.*count/);
  await worker.putConnector('feed', { ...config, count: 4 });
  const get = async (path: string): Promise<unknown> => (await worker.request('GET', path)).body;
  await eventually(async () =>
    expect(await get('/connectors/feed/offsets')).toMatchObject({ offsets: [{ offset: { id: 4 } }] }),
  );
  expect(await fixture.values('feed')).toEqual(['1', '-1', '3', '-3']);
  expect(await get('/metrics')).toMatch(/naru_connect_task_answer\{.*connector="feed".*\} 42/);
});

it.each([
  ['exit', 'process.exit(3)', 'exited with status 3'],
  ['uncaught', "Promise.reject(new Error('no ' + config.pin))", 'no [hidden]'],
  ['cause', "throw new Error('failed', { cause: new Error(config.pin) })", 'Caused by: Error: [hidden]'],
  ['leak', 'for (const all = []; all.length < 5_000; ) all.push(new Array(10_000).fill(0))', 'memory limit'],
  ['loop', 'for (;;);', 'endless loop'],
])('survives a faulty connector, and hides its secret: %s', async (name, fault, trace) => {
  const limit = name === 'loop' ? { 'isolation.stall.timeout.ms': '2000' } : { 'isolation.heap.max.mb': '100' };
  const test = await fixture.worker(undefined, limit);
  writeFiles(test.directory, {
    'faulty.mjs': `export default {
      type: 'source',
      config: { pin: { type: 'string', isSecret: true } },
      async *read({ config, log }) { log.warn({ config }, 'using ' + config.pin); ${fault}; },
    };`,
  });
  const task = await test.start({ name, 'connector.class': './faulty.mjs', pin: 'sesame' });
  await eventually(() =>
    expect(task.status()).toMatchObject({ state: 'RESTARTING', trace: expect.stringContaining(trace) }),
  );
  await task.stop();
  expect(test.logs()).toContain('using [hidden]');
  expect(test.logs() + JSON.stringify(task.statuses)).not.toContain('sesame');
});

it('gives the sink in a thread its original records after a careless converter and a failed call', async () => {
  const test = await fixture.worker();
  writeFiles(test.directory, {
    'careless.mjs': `import { appendFileSync } from 'node:fs';
      import { converter, RetriableError, sink } from 'naru/connect';
      const reused = Buffer.alloc(1);
      const toConnect = (_, bytes) => ({ value: reused.fill(bytes) });
      export const Reusing = converter({ config: {}, create: () => ({ toConnect }) });
      let calls = 0;
      export const Sink = sink({ config: { file: { type: 'string' } }, start: ({ config }) => ({
        put(records) {
          if (calls++ > 0) return appendFileSync(config.file, records.map(({ value }) => value).join(''));
          records.shift().value.fill('#');
          throw new RetriableError('busy');
        },
      }) });`,
  });
  const config = {
    ...(await fixture.sinkOf('careless', [...'abc'])),
    'connector.class': './careless.mjs#Sink',
    'value.converter': './careless.mjs#Reusing',
    file: join(test.directory, 'out.txt'),
  };
  await test.start(config);
  await eventually(async () => expect(await offsetsOf(test, config)).toEqual([3]));
  expect(readFileSync(config.file, 'utf8')).toBe('abc');
});

it('skips no record because of a converter that is unavailable', async () => {
  const test = await fixture.worker(undefined, { isolation: 'none' });
  writeFiles(test.directory, {
    'out.txt': 'torn',
    'remote.ts': `import { ConnectError, converter, RetriableError } from 'naru/connect';
      const errors = [new RetriableError('down'), new ConnectError('forbidden')];
      const toConnect = async (_, bytes) => errors.length ? Promise.reject(errors.shift()) : { value: String(bytes) };
      export default converter({ config: {}, create: () => ({ toConnect }) });`,
  });
  const config = {
    ...(await fixture.sinkOf('remote', ['a', 'b'])),
    'connector.class': 'FileStreamSink',
    file: join(test.directory, 'out.txt'),
    'value.converter': './remote.ts',
    'errors.tolerance': 'all',
  };
  await test.start(config);
  await eventually(async () => expect(await offsetsOf(test, config)).toEqual([2]));
  expect(readFileSync(config.file, 'utf8')).toBe('torn\na\nb\n');
});
