// Handlers and callbacks do not inherit what an earlier one has stored with `AsyncLocalStorage.enterWith`.
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { expect, test } from 'vitest';
import { eventually, numbers, type Stage } from '../../conformance/on-kafka/stage.ts';
import { createQueue } from '../../conformance/on-kafka/worker.ts';
import { play } from './worker-stage.ts';

const storage = new AsyncLocalStorage<string>();
const retry = { attempts: 2, backoffMs: 1 };
const reader = { groupId: 'g', autoOffsetReset: 'earliest' } as const;
const failing = (call: () => Promise<void>) => () => call().then(() => Promise.reject(new Error('failed')));

const users: Record<string, [calls: number, start: (stage: Stage, call: () => Promise<void>) => void]> = {
  worker: [
    25,
    ({ client }, call) =>
      client.worker({ groupId: 'q', topics: ['q'], retry, deadLetter: call, onSettled: call }, failing(call)),
  ],
  run: [
    17,
    ({ client }, call) => {
      const consumer = client.consumer(reader);
      storage.run('earlier', () => consumer.subscribe(['q']));
      consumer.subscribe(['q'], { onJoining: call, onPartitionsAssigned: call, onPartitionsRevoked: call });
      void consumer.run({ retry, deadLetter: call }, failing(call));
    },
  ],
  'exactly-once run': [
    5,
    ({ client }, call) => {
      const consumer = client.consumer({ ...reader, enableAutoCommit: false, isolationLevel: 'read_committed' });
      consumer.subscribe(['q']);
      void consumer.run({ exactlyOnce: client.producer({ transactionalId: 'x' }) }, call);
    },
  ],
};

test.each(Object.entries(users))('each call of a %s starts in the context of its creator', (_, [calls, start]) =>
  play(1, async (stage) => {
    await createQueue(stage, 'q', numbers(5));
    const seen: unknown[] = [];
    storage.run('creator', start, stage, async () => storage.enterWith(`call ${seen.push(storage.getStore())}`));
    await eventually(stage, () => assert.ok(seen.length >= calls));
    await stage.client.close();
    expect(new Set(seen)).toEqual(new Set(['creator']));
  }),
);
