/** Streams with state: an instance is closed, a second finishes the work, and a third restores the stores. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Failure, Streams, StreamsOptions, Topology } from '@naru/streams';
import { change } from '../callbacks.ts';
import { ignore, type Program } from '../program.ts';
import { groupId, session } from '../stage.ts';
import { clientOptions } from './lifecycle.ts';
import { Code, numberOf, recordCount, troubles } from './streams-code.ts';
import { type Shape, type Stream, shapes } from './streams-shapes.ts';

const inputs = Array.from({ length: recordCount + 2 }, (_, number) => ({
  partition: number % 2,
  key: `k${number}`,
  value: `v${number}${'x'.repeat(number % 3)}`,
  headers: [['key', `k${number}`] as const],
  timestamp: number < recordCount ? 1_000 + number : 600_000,
}));

interface Read {
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: readonly (readonly [string, Buffer | null])[];
}

export async function storesProgram(program: Program): Promise<void> {
  const { stage } = program;
  const [name, shape] = program.pick(Object.entries(shapes));
  const trouble = program.inTurn(shape.releases ? troubles.slice(0, 3) : troubles);
  const [code, startsAtEnd] = [new Code(program, trouble), program.chance(0.3)];
  program.note('the topology has', { name, trouble, startsAtEnd, poison: code.poison });
  await useDriver(program, shape);
  await stage.createTopics('in', 'table', 'out', 'dead');
  const write = (topic: string) => stage.observer.producer().sendMany(inputs.map((one) => ({ topic, ...one })));
  if (name === 'global table') await write('table');

  const directory = program.chance(0.2) && mkdtempSync(join(tmpdir(), 'naru-stores-'));
  using _ = { [Symbol.dispose]: () => directory && rmSync(directory, { recursive: true }) };
  const options = { ...optionsOf(program, code), stateDir: directory };
  const topology = topologyOf(program, code, shape, startsAtEnd);
  const start = (stateDir = directory) => startInstance(program, code, topology, { ...options, stateDir });
  if (startsAtEnd) await (await start()).close();
  await write('in');
  if (trouble === 'closes') await closeEarly(program, code, await start());

  const app = await start();
  const expected = inputs.filter((_, number) => number < recordCount && number !== code.poison?.number);
  for (let attempt = 0, done = new Set(); done.size < recordCount && attempt < 50; attempt++) {
    await program.sleep(400);
    const written = [...(await stage.read('out')), ...(await stage.read('dead'))];
    done = new Set(written.map(({ key }) => numberOf(key)).filter((number) => number < recordCount));
  }
  await app.close();
  const results = await stage.read('out');
  checkRecords(program, code, results, await stage.read('dead'));
  // A global table has no changelog, so its default is `at_least_once`.
  const isExact = options.processingGuarantee
    ? options.processingGuarantee === 'exactly_once_v2'
    : name !== 'global table';
  const count = (key: string) => results.filter((one) => `${one.key}` === key).length;
  program.check(!isExact || expected.every(({ key }) => count(key) <= 1), 'a result exists once');
  if (trouble === 'is slow') program.check(new Set(code.started).size === code.started.length, 'no work is repeated');
  if (shape.isQueryable) await checkRestored(program, await start(false), expected);
  code.exercise('ownership', ...code.sites);
  if (startsAtEnd) code.exercise('start', ...code.sites);
}

function optionsOf(program: Program, code: Code): StreamsOptions {
  const policy = ({ error, source, record }: Failure) => {
    program.check(!code.isClosed, 'no failure during a shutdown reaches an error handler', error);
    change([source, record], true);
    for (const rule of ['ownership', 'retry', 'progress', 'errors'] as const)
      program.exercise('Streams handlers', rule);
    return error.message.endsWith('poison') ? 'skip' : 'fail';
  };
  const guarantee = program.some({ processingGuarantee: program.pick(['at_least_once', 'exactly_once_v2']) }, 0.4);
  const handlers = { onProcessingError: policy, onProductionError: policy, onError: () => 'replace-thread' as const };
  const settings = {
    ...guarantee,
    commitInterval: program.pick(guarantee.processingGuarantee === 'at_least_once' ? [200, 30_000] : [20, 200]),
    ...program.pick([{ groupProtocol: 'classic' }, { groupProtocol: 'streams' }]),
    ...(code.trouble === 'fails' || program.chance(0.5) ? handlers : {}),
  } as const;
  program.note('the options are', settings);
  if (code.trouble === 'closes' && 'onError' in settings) program.exercise('Streams handlers', 'closing');
  const consumer = { ...(settings.groupProtocol === 'classic' && session), maxPollIntervalMs: 2_000 };
  return { ...clientOptions(program), ...settings, applicationId: groupId, consumer, deadLetter: 'dead' };
}

function topologyOf(program: Program, code: Code, shape: Shape, startsAtEnd = false): Topology {
  const builder = new program.sdk.StreamsBuilder();
  const serdes = { key: code.text(), value: code.text() };
  const source = builder.stream('in', { ...serdes, ...(startsAtEnd && { offsetReset: 'latest' }) });
  // The first branch damages its record, which the second one must not notice.
  if (program.chance(0.3)) source.forEach((record) => void change(record, true));
  const [timing, concurrency] = [code.timing(), program.pick([1, 4])];
  const begin = (key: string): void => {
    program.check(!code.isClosed, 'no record starts after close', key);
    code.started.push(numberOf(key));
  };
  const stream: Stream = source.peek(
    ({ key }) => {
      begin(key);
      return timing(() => code.work('functions', key));
    },
    { concurrency },
  );
  shape.add(stream, { program, code, builder }).to('out', { key: code.text(), value: code.topicText() });
  return builder.build();
}

async function startInstance(program: Program, code: Code, topology: Topology, options: StreamsOptions) {
  const app = new program.sdk.Streams(topology, options);
  code.isClosed = false;
  program.note('an instance starts');
  await app.start();
  app.ended().catch((error) => program.check(false, 'the instance keeps running', error));
  return app;
}

/** Calls `close` within the work of some site, or at some moment. From then on, all work fails. */
async function closeEarly(program: Program, code: Code, app: Streams): Promise<void> {
  let closed: Promise<void> | undefined;
  let remaining = program.pick([1, 2, 5, 9, 14]);
  const close = (): void => {
    if (closed === undefined) program.note('the application closes');
    closed ??= app.close();
    code.isClosed = true;
  };
  code.onWork = () => void (--remaining === 0 && close());
  await program.sleep(program.pick([5, 30, 500]));
  close();
  await closed;
  code.onWork = ignore;
}

function checkRecords(program: Program, code: Code, results: readonly Read[], letters: readonly Read[]): void {
  const isOriginal = ({ key, value, headers }: Read): boolean => {
    const input = inputs[numberOf(key)];
    const hasHeaders = headers.every(([name, bytes]) => {
      const part = name === 'key' || name === 'value' ? input?.[name] : undefined;
      return name.startsWith('__') || `${bytes}` === part;
    });
    return `${key}` === input?.key && `${value}` === input.value && hasHeaders;
  };
  const poison = code.sites.has(code.poison?.site as never) ? code.poison?.number : undefined;
  for (const one of results) program.check(isOriginal(one), 'a result has the content of its call', one);
  for (const one of letters) {
    program.check(numberOf(one.key) === poison, 'only a failed record becomes a dead letter', one);
    program.check(isOriginal(one), 'a dead letter has the original content', one);
  }
  const numbers = new Set([...results, ...letters].map(({ key }) => numberOf(key)));
  const missing = inputs.slice(0, recordCount).filter((_, number) => !numbers.has(number));
  program.check(missing.length === 0, 'every record has a result or a dead letter', missing[0]);
}

async function checkRestored(program: Program, app: Streams, expected: typeof inputs): Promise<void> {
  for (const _ of ['damages the rows', 'reads them again']) {
    const rows = await Array.fromAsync(app.store<string, string>('kept').all());
    const values = expected.map((input) => rows.find(({ key }) => key === input.key)?.value);
    const isRight = isDeepStrictEqual(
      values,
      expected.map(({ value }) => value),
    );
    program.check(isRight, 'a restored store has the rows that were written', values);
    change(rows, true);
  }
  await app.close();
}

/** Runs the same kind of topology in the test driver. */
async function useDriver(program: Program, shape: Shape): Promise<void> {
  const code = new Code(program, 'poison');
  using driver = new program.sdk.TopologyTestDriver(topologyOf(program, code, shape), { deadLetter: 'dead' });
  const pipe = (topic: string): void => {
    const input = driver.createInputTopic<string, string>(topic, { key: code.text(), value: code.text() });
    for (const { partition: _, ...record } of inputs) input.pipeInput(record);
  };
  if (shape === shapes['global table']) pipe('table');
  pipe('in');
  for (const _ of inputs) driver.advanceWallClockTime(10);
  await driver.settled();
  const read = (topic: string) => driver.createOutputTopic(topic).readRecords();
  checkRecords(program, code, read('out'), read('dead'));
  driver.createInputTopic('in').pipeInput(...inputs.slice(0, 2).map(({ key, value }) => ({ key, value })));
  read('dead');
  code.isClosed = true;
  driver.close();
  await driver.settled().catch(ignore);
  program.check(read('dead').length === 0, 'a closed test driver writes no dead letter');
  for (const rule of ['ownership', 'errors', 'closing'] as const) program.exercise('TopologyTestDriver', rule);
}
