// Which records a worker runs, and what its retries and dead letters contain.
import assert from 'node:assert/strict';
import { type ClientLogger, serdes } from '@naru/client';
import { SeededRandom } from '@naru/runtime/simulated';
import { describe, expect, test } from 'vitest';
import { eventually, numbers, type Stage } from '../../conformance/on-kafka/stage.ts';
import { createQueue, lettersOf, startWorker } from '../../conformance/on-kafka/worker.ts';
import { sdkProtocols } from './sdk-stage.ts';
import { on, play, type Work } from './worker-stage.ts';

const once = { retry: { attempts: 1 }, deadLetter: 'q-dead' };
const fail = (): never => assert.fail('the job has failed');

function loggerTo(lines: string[]): ClientLogger {
  const log = (_: unknown, message?: string): void => void lines.push(`${message}`);
  return { debug: () => {}, info: () => {}, warn: log, error: log };
}

async function limitTopic({ client }: Stage, name: string, bytes: number): Promise<void> {
  const change = { resource: { type: 'topic', name }, set: { 'max.message.bytes': bytes } } as const;
  await client.admin().incrementalAlterConfigs([change]).orThrow();
}

describe.each(sdkProtocols)('protocol %s', (protocol) => {
  const scenario = (name: string, work: Work): void => test(name, () => play(1, work, protocol));

  scenario('a letter has its content whenever its topic can hold it', async (stage, { client }) => {
    await createQueue(stage, 'q', []);
    await limitTopic(stage, 'q', 10_000_000);
    await limitTopic(stage, 'q-dead', 10_000_000);
    const lines: string[] = [];
    const { worker } = startWorker(on(client, stage, { protocol, logger: loggerTo(lines) }), 'q', once, fail);
    const random = new SeededRandom('content');
    const values = [
      'x'.repeat(2_000_000),
      'x'.repeat(5_000),
      numbers(500)
        .map(() => random.nextFloat())
        .join(),
    ];
    for (const [i, value] of values.entries()) {
      await stage.client.producer({ maxRequestSize: 10_000_000 }).send({ topic: 'q', value });
      await eventually(stage, () => assert.equal(worker.counters.rejected, i + 1));
      await limitTopic(stage, 'q-dead', 2_000);
    }
    const letters = await lettersOf(stage, 'q', 3);
    expect(letters.map(({ value }, i) => value === values[i])).toEqual([true, true, false]);
    expect(letters[2]).toMatchObject({ value: 'null', 'dead-letter.omitted': expect.any(String) });
    expect(lines.filter((line) => line.includes('without its content'))).toHaveLength(1);
  });

  for (const [principal, operation] of [
    ['User:other', 'write'],
    ['User:*', 'describe'],
  ] as const) {
    scenario(
      `a granted permission reaches running clients, after only ${principal} could ${operation}`,
      async (stage, { sim }) => {
        await createQueue(stage, 'q', ['a']);
        const [admin, producer] = [stage.client.admin(), stage.client.producer()];
        const pattern = { type: 'topic', name: 'q-dead' } as const;
        await admin.createAcls([{ pattern, entry: { principal, operation } }]).orThrow();
        const { worker, settles } = startWorker(stage, 'q', once, fail);
        await eventually(stage, () => assert.match(worker.health().reason ?? '', /^the dead letter/));
        const send = (): Promise<unknown> => producer.send({ topic: 'q-dead', value: 'b' });
        const sinceMs = sim.nowMs;
        await Promise.all(numbers(50).map(() => assert.rejects(send(), /^TopicAuthorizationError/)));
        expect(sim.nowMs - sinceMs).toBeLessThan(500);
        await admin.createAcls([{ pattern, entry: { principal: 'User:*', operation: 'write' } }]).orThrow();
        await send();
        await settles('a rejected');
      },
    );
  }
});

test.each([
  [['group'], "'retry.attempts' is 8, but jobs get only 5"],
  [['group', 'cluster'], 'the worker assumes 5'],
] as const)('a job gets its letter if the settings of %j are hidden', (hidden, warning) =>
  play(1, async (stage, { client }) => {
    await createQueue(stage, 'q', ['a']);
    for (const type of hidden) {
      const pattern = { type, name: type === 'group' ? 'q' : 'kafka-cluster' };
      const entry = { principal: 'User:*', operation: type === 'group' ? 'read' : 'cluster-action' } as const;
      await stage.client.admin().createAcls([{ pattern, entry }]).orThrow();
    }
    const lines: string[] = [];
    const options = { retry: { attempts: 8, backoffMs: 0 }, deadLetter: 'q-dead' };
    startWorker(on(client, stage, { protocol: 'kafka', logger: loggerTo(lines) }), 'q', options, fail);
    expect(await lettersOf(stage, 'q', 1)).toMatchObject([{ value: 'a' }]);
    expect(lines[0]).toContain(warning);
  }),
);

test('a handler that changes its bytes affects neither its retry nor its letter', () =>
  play(1, async (stage) => {
    await createQueue(stage, 'q', numbers(3));
    const seen = new Set<string>();
    const options = { groupId: 'q', topics: ['q'], retry: { attempts: 2, backoffMs: 0 }, deadLetter: 'q-dead' };
    stage.client.worker(options, ({ value, headers }) => {
      seen.add(`${value} ${headers}`);
      for (const bytes of [value, headers[0]?.[1]]) bytes?.fill('x');
      fail();
    });
    const letters = await lettersOf(stage, 'q', 3);
    const expected = numbers(3).map((value) => `${value} own,header`);
    expect([[...seen], letters.map(({ value, own }) => `${value} own,${own}`).sort()]).toEqual([expected, expected]);
  }));

test('a letter has the causes and the stack of its error if they fit', () =>
  play(1, async (stage) => {
    const values = ['a', 'b'.repeat(1_500)];
    await createQueue(stage, 'q', values);
    await limitTopic(stage, 'q-dead', 7_000);
    const message = 'm'.repeat(5_000);
    const cause = new AggregateError([new Error('refused'), Object.create(null), 'c'.repeat(5_000)]);
    const error = Object.assign(new TypeError(message, { cause }), { stack: `TypeError: ${message}\n    at mail` });
    cause.cause = error;
    startWorker(stage, 'q', once, () => Promise.reject(error));
    const [small, large] = await lettersOf(stage, 'q', 2);
    expect(small?.['dead-letter.cause']).toMatch(/^AggregateError; Error: refused; .{968}$/);
    expect(small?.['dead-letter.stack']).toMatch(/^TypeError: m{500}\n {4}at mail$/);
    expect([small, large]).toMatchObject(values.map((value) => ({ value, 'dead-letter.message': message })));
    expect(large?.['dead-letter.stack']).toBeUndefined();
  }));

test('a dead letter function receives the value that the handler has received', () =>
  play(1, async (stage) => {
    await createQueue(stage, 'q', ['[1,2]']);
    const letter = await new Promise((resolve) => {
      const options = { ...once, value: serdes.json(), deadLetter: async (record: unknown) => resolve(record) };
      startWorker(stage, 'q', options, ({ value }) => (value as number[]).pop() && fail());
    });
    expect(letter).toMatchObject({ value: [1, 2] });
  }));
