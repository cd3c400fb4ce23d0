// Workers with default settings. The sdk-on-kafka suite runs the same scenarios on Apache Kafka.
import { Client, PostponeError } from '@naru/client';
import { describe, expect, test } from 'vitest';
import type { Stage } from '../../conformance/on-kafka/stage.ts';
import { createQueue, lettersOf, startWorker } from '../../conformance/on-kafka/worker.ts';
import {
  allowOnly,
  unsafeDefaultScenarios,
  workerDefaultScenarios,
} from '../../conformance/on-kafka/worker-defaults.ts';
import { sdkProtocols } from '../sdk/sdk-stage.ts';
import { behindProxy } from '../sdk/service-proxy.ts';
import { play } from '../sdk/worker-stage.ts';

const kafkaDefaults: Readonly<Record<string, string>> = {
  'share.auto.offset.reset': 'latest',
  'share.isolation.level': 'read_uncommitted',
};

/** Plays with brokers that describe Kafka's defaults. */
function playUnsafe(work: (stage: Stage) => Promise<void>): Promise<void> {
  return play(3, async (stage, { client: node }) => {
    const runtime = behindProxy(node.runtime, { describedDefaults: kafkaDefaults });
    const client = new Client({ bootstrapServers: 'b1:9092', runtime, logger: false, protocol: 'kafka' });
    await work({ ...stage, client });
  });
}

describe.each(sdkProtocols)('protocol %s', (protocol) => {
  test.each(Object.entries(workerDefaultScenarios))('%s', (_, scenario) =>
    play(1, (stage) => scenario(stage, 'q'), protocol),
  );

  test('a worker needs only Read on its group', () =>
    play(
      1,
      async (stage) => {
        await createQueue(stage, 'q', ['a']);
        await allowOnly(stage, 'q');
        await startWorker(stage, 'q').settles('a accepted');
      },
      protocol,
    ));
});

test('a returned generator uses no attempt', () =>
  play(1, async (stage) => {
    await createQueue(stage, 'q', ['a']);
    for (let i = 0; i < 6; i++) {
      await expect(startWorker(stage, 'q', {}, () => (function* () {})()).worker.done).rejects.toThrow(TypeError);
    }
    await startWorker(stage, 'q', {}, (_, { attempt }) => expect(attempt).toBe(1)).settles('a accepted');
  }));

test("over Kafka's protocol, a postponed job gets its letter when restarts have used up its deliveries", () =>
  play(
    1,
    async (stage) => {
      await createQueue(stage, 'q', ['a']);
      for (let restarts = 0; restarts < 5; restarts++) {
        const ran = Promise.withResolvers<void>();
        const { worker } = startWorker(stage, 'q', { deadLetter: 'q-dead' }, () => {
          ran.resolve();
          throw new PostponeError(60_000);
        });
        await ran.promise.then(() => stage.pause(10));
        await worker.close();
      }
      expect(await lettersOf(stage, 'q', 1)).toMatchObject([{ value: 'a', 'dead-letter.error': 'PostponeError' }]);
    },
    'kafka',
  ));

describe("brokers with Kafka's defaults", () => {
  test.each(Object.entries(unsafeDefaultScenarios))('%s', (_, scenario) => playUnsafe((stage) => scenario(stage, 'q')));

  test('a worker sets the safe values on its group before its first job', () =>
    playUnsafe(async (stage) => {
      await createQueue(stage, 'q', ['a']);
      await startWorker(stage, 'q', {}, async () => {
        const [described] = await stage.client.admin().describeConfigs([{ type: 'group', name: 'q' }]);
        const values = described?.entries.filter(({ name }) => name in kafkaDefaults).map(({ value }) => value);
        expect(values).toEqual(['earliest', 'read_committed']);
      }).settles('a accepted');
    }));
});
