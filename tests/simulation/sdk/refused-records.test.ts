// A broker rejects a whole batch because of one record. The producer fails only that record.
import { InvalidRecordError, type Producer, TransactionAbortableError } from '@naru/client';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { ProduceLane } from '../../../services/client/src/producer/produce-lane.ts';
import { ResponseHandler } from '../../../services/client/src/producer/response-handler.ts';
import { numbers, type Stage, valuesOf } from '../../conformance/on-kafka/stage.ts';
import { sdkProtocols, withSdk } from './sdk-stage.ts';

const place = { topic: 't', partition: 0 };
const values = numbers(60);

async function createCompacted({ client }: Stage): Promise<void> {
  const configs = { 'cleanup.policy': 'compact', 'message.timestamp.after.max.ms': '3600000' };
  await client
    .admin()
    .createTopics([{ name: 't', partitions: 1, configs }])
    .orThrow();
}

/**
 * Sends `values`. The records at `bad` alternately lack a key or have a future timestamp. Returns offsets and errors.
 */
function send(producer: Pick<Producer, 'send'>, bad: readonly number[]): Promise<unknown[]> {
  const sends = values.map((value, i) => {
    const flaw = !bad.includes(i) ? {} : i % 2 === 0 ? { key: null } : { timestamp: 4e12 };
    return producer.send({ ...place, key: value, value, ...flaw }).then(
      ({ offset }) => Number(offset),
      (error) => error,
    );
  });
  return Promise.all(sends);
}

/** Makes every response look like one of a broker that does not name the invalid records. */
function removeRecordErrors(): void {
  const { onResponse } = ResponseHandler.prototype;
  vi.spyOn(ResponseHandler.prototype, 'onResponse').mockImplementation(function (
    this: ResponseHandler,
    request,
    response,
  ) {
    const partitions = response.partitions.map((result) => ({ ...result, badRecords: undefined }));
    onResponse.call(this, request, { ...response, partitions });
  });
}

afterEach(() => void vi.restoreAllMocks());

const cases = sdkProtocols.flatMap((protocol) => [true, false].map((isNamed) => ({ protocol, isNamed })));

describe.each(cases)('$protocol, the response names the records: $isNamed', ({ protocol, isNamed }) => {
  const play: typeof withSdk = (...parameters) => {
    if (!isNamed) removeRecordErrors();
    return withSdk(...parameters);
  };

  test.each([{ batchSize: 300 }, { compressionType: 'gzip' }, { enableIdempotence: false }] as const)(
    'the other records are written once and in order, with %j',
    (options) =>
      play(protocol, async (stage) => {
        await createCompacted(stage);
        const producer = stage.client.producer(options);
        const bad = [0, 1, 17, 30, 32, 59];
        const good = values.filter((_, i) => !bad.includes(i));
        const results = await send(producer, bad);
        const expected = values.map((value, i) =>
          bad.includes(i)
            ? expect.objectContaining({
                outcome: 'definite',
                message: expect.stringMatching(i % 2 ? /timestamp/ : /key/),
              })
            : good.indexOf(value),
        );
        expect(results).toEqual(expected);
        await producer.send({ ...place, key: 'k', value: 'next' });
        expect(await valuesOf(stage, [place])).toEqual([...good, 'next']);
      }),
  );

  test('in a transaction only that record is blamed, no record keeps waiting, and the next transaction works', () =>
    play(protocol, async (stage) => {
      await createCompacted(stage);
      const producer = stage.client.producer({ transactionalId: 'shop' });
      const failing = await producer.transaction();
      const results = await send(failing as Pick<Producer, 'send'>, [30]);
      expect(results.flatMap((result, i) => (result instanceof InvalidRecordError ? [i] : []))).toEqual([30]);
      expect(results[31]).toBeInstanceOf(TransactionAbortableError);
      await expect(failing.commit()).rejects.toThrow('without key');
      await failing.abort().catch(() => {});
      await producer.transaction((next) => next.send({ ...place, key: 'k', value: 'next' }));
      await stage.pause(500);
      expect(await valuesOf(stage, [place])).toEqual(['next']);
    }));
});

test.each(sdkProtocols)('%s: records that the response names cost one more request', (protocol) =>
  withSdk(protocol, async (stage) => {
    await createCompacted(stage);
    const producer = stage.client.producer();
    await producer.send({ ...place, key: 'k', value: 'first' });
    const requests = vi.spyOn(ProduceLane.prototype, 'send');
    await send(producer, [10, 20, 30]);
    expect(requests).toHaveBeenCalledTimes(2);
  }),
);
