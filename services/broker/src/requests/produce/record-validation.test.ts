import { errorCodes } from '@naru/kafka-protocol';
import {
  BatchBuilder,
  batchesOf,
  batchHeaderBytes,
  batchLayout,
  type Compression,
  computeBatchCrc,
  DecodeBudget,
  decodeRecords,
  readBatchHeader,
  validateBatch,
  writeInt32,
} from '@naru/record';
import { workersOf } from '@naru/runtime';
import { createSimulation } from '@naru/runtime/simulated';
import { describe, expect, test } from 'vitest';
import { defaultLogConfig, type LogConfig } from '../../log/log-config.ts';
import { batchStating } from '../../log/testing/understated-batch.ts';
import { BatchChecker } from './batch-checker.ts';
import { validateRecords } from './record-validation.ts';

const nowMs = 1_800_000_000_000;
const hourMs = 60 * 60 * 1000;

interface Written {
  readonly timeMs?: number;
  readonly key?: string | null;
}

function batch(records: readonly Written[], compression: Compression = 'none'): Uint8Array {
  const builder = new BatchBuilder({ compression });
  for (const { timeMs = nowMs, key = 'k' } of records) {
    builder.append(key === null ? null : Buffer.from(key), Buffer.from('value'), timeMs);
  }
  return builder.close();
}

/** A batch of a client with a broken compressor: header and CRC are valid. */
function brokenInside(): Uint8Array {
  const bytes = batch([{}, {}], 'gzip');
  bytes[batchHeaderBytes] = 0;
  writeInt32(bytes, batchLayout.crc, computeBatchCrc(bytes, 0, bytes.length));
  return bytes;
}

function start(config: Partial<LogConfig>, batches: readonly Uint8Array[]) {
  const simulation = createSimulation({ seed: 1 });
  const node = simulation.addNode('b1');
  const requested = { topic: 't', topicId: '', partition: 0, records: Buffer.concat(batches) };
  const checker = new BatchChecker(workersOf(node.runtime));
  const budgets = { fields: new DecodeBudget(1e9, 4e6), times: new DecodeBudget(1e9, 4e6) };
  const steps = validateRecords(requested, { ...defaultLogConfig, ...config }, nowMs, budgets, checker);
  return { simulation, node, steps, budgets };
}

/** Checks batches that must not need a worker thread. */
function check(config: Partial<LogConfig>, ...batches: readonly Uint8Array[]) {
  const { steps } = start(config, batches);
  let step = steps.next();
  for (; !step.done; step = steps.next()) expect(step.value).toBeTypeOf('number');
  const answer = 'errorCode' in step.value ? step.value : undefined;
  return answer && { ...answer, bad: answer.badRecords?.records.map(({ index }) => index) };
}

describe('KIP-467: the response names the invalid records of a batch', () => {
  test.each(['none', 'gzip'] as const)('records without a key, for a compacted topic (%s)', (compression) => {
    const config: Partial<LogConfig> = { 'cleanup.policy': ['compact'] };
    const records = batch([{}, { key: null }, {}, { key: null }], compression);
    expect(check(config, batch([{}, {}]), records)).toMatchObject({
      errorCode: errorCodes.INVALID_RECORD,
      errorMessage: 'Compacted topic cannot accept message without key in topic partition t-0',
      bad: [3, 5],
    });
    expect(check(config, batch([{}, {}]))).toBeUndefined();
  });

  test('none if the batch cannot be read', () => {
    const answer = check({ 'cleanup.policy': ['compact'] }, brokenInside());
    expect(answer).toMatchObject({ errorCode: errorCodes.INVALID_RECORD, bad: [] });
    expect(answer?.errorMessage).toContain('cannot be read');
  });
});

describe.each([
  ['many records', 'none', 35_000],
  ['a small batch that decompresses to much', 'gzip', 4_000],
] as const)('row 75: %s', (_, compression, length) => {
  async function checkOnThread(deaths: number) {
    const written = Array.from({ length }, (_, i) => (i === length - 1 ? { key: null } : {}));
    const { simulation, node, steps } = start({ 'cleanup.policy': ['compact'] }, [batch(written, compression)]);
    node.workers.deaths = deaths;
    let step = steps.next();
    for (; !step.done; step = steps.next()) if (typeof step.value !== 'number') await simulation.complete(step.value);
    return step.value;
  }

  test('the invalid record is found', async () => {
    expect(await checkOnThread(0)).toMatchObject({ badRecords: { records: [{ index: length - 1 }] } });
  });

  test('the batch is not accepted if its worker thread dies', async () => {
    await expect(checkOnThread(1)).rejects.toMatchObject({ name: 'WorkerError', code: 'died' });
  });
});

test('check.records: a batch that cannot be decompressed is rejected, and accepted without that setting', () => {
  expect(check({}, brokenInside())).toBeUndefined();
  expect(check({ 'check.records': true }, brokenInside())?.errorCode).toBe(errorCodes.INVALID_RECORD);
  expect(check({ 'check.records': true }, batch([{ key: null }], 'gzip'))).toBeUndefined();
});

describe('record timestamps', () => {
  test('microseconds are rejected, and the message names the unit', () => {
    const answer = check({}, batch([{}, { timeMs: nowMs * 1_000 }]));
    expect(answer).toMatchObject({ errorCode: errorCodes.INVALID_TIMESTAMP, bad: [1] });
    expect(answer?.errorMessage).toMatch(/ahead of .* message\.timestamp\.after\.max\.ms; it looks like microseconds/);
  });

  test('nanoseconds, which exceed the safe integers, are rejected with the same message', () => {
    const bytes = Buffer.from(batch([{}]));
    for (const at of [batchLayout.baseTimestamp, batchLayout.maxTimestamp])
      bytes.writeBigInt64BE(BigInt(nowMs) * 1_000_000n, at);
    writeInt32(bytes, batchLayout.crc, computeBatchCrc(bytes, 0, bytes.length));
    expect(check({}, bytes)).toMatchObject({
      errorCode: errorCodes.INVALID_TIMESTAMP,
      errorMessage: expect.stringMatching(/out of range; it looks like nanoseconds/),
    });
  });

  test('the default limit is one hour ahead; a topic can have another one, also for the past', () => {
    expect(check({}, batch([{ timeMs: nowMs + hourMs }, { timeMs: 0 }]))).toBeUndefined();
    expect(check({}, batch([{ timeMs: nowMs + hourMs + 1 }]))?.errorCode).toBe(errorCodes.INVALID_TIMESTAMP);
    const wide = { 'message.timestamp.after.max.ms': Number.MAX_SAFE_INTEGER };
    expect(check(wide, batch([{ timeMs: nowMs * 1_000 }]))).toBeUndefined();
    const seconds = check({ 'message.timestamp.before.max.ms': hourMs }, batch([{ timeMs: nowMs / 1_000 }]));
    expect(seconds?.errorMessage).toMatch(/behind .* message\.timestamp\.before\.max\.ms; it looks like seconds/);
  });

  test('timestamps are not checked if the broker sets them, or if the record has none', () => {
    const append = { 'message.timestamp.type': 'LogAppendTime' } as const;
    expect(check(append, batch([{ timeMs: nowMs * 1_000 }]))).toBeUndefined();
    expect(check({ 'message.timestamp.before.max.ms': hourMs }, batch([{ timeMs: -1 }]))).toBeUndefined();
  });
});

describe('the header that is stored', () => {
  async function stored(batches: Uint8Array[], config: Partial<LogConfig> = {}, deaths = 0) {
    const { simulation, node, steps, budgets } = start(config, batches);
    node.workers.deaths = deaths;
    let step = steps.next();
    for (; !step.done; step = steps.next()) if (typeof step.value !== 'number') await simulation.complete(step.value);
    expect(step.value).toBeInstanceOf(Uint8Array);
    // Otherwise, a compacted topic of the same request could be refused.
    expect(budgets.fields.spentBytes).toBe(0);
    const results = Array.from(batchesOf(step.value as Uint8Array), ({ bytes }) => bytes);
    for (const bytes of results)
      expect(validateBatch(bytes, 0, { maxBatchBytes: 1e9, source: 'log' }).kind).toBe('valid');
    return { results, largest: results.map((bytes) => readBatchHeader(bytes).maxTimestampMs) };
  }

  test('is corrected in each batch of a request, also on a worker thread and for a time before 1970', async () => {
    const times = [[3, 9, 1], [-500, 7], Array.from({ length: 20_000 }, (_, i) => i % 777), [-9, 4, 2]];
    const batches = times.map((each, i) =>
      i === 3 ? batchStating(-1, each, 'gzip', 400_000) : batchStating(-1, each, 'none', 1),
    );
    const { results, largest } = await stored(batches);
    expect(largest).toEqual([9, 7, 776, 4]);
    expect(results.map((bytes) => Array.from(decodeRecords(bytes), ({ timestampMs }) => timestampMs))).toEqual(times);
  });

  test('is believed for a compressed batch only if that is harmless for the retention', async () => {
    const sent = batchStating(nowMs - 5_000, [nowMs - 6_000, nowMs, nowMs - 5_000], 'zstd');
    expect((await stored([sent])).largest).toEqual([nowMs - 5_000]);
    expect((await stored([sent], { 'retention.ms': 4_000 })).largest).toEqual([nowMs]);
  });

  test.each([
    ['is too large to decode', 3_000_000, 0],
    ['loses its worker thread', 400_000, 2],
  ])('has the current time if it is evidently wrong and the batch %s', async (_, valueBytes, deaths) => {
    const batches = [-1, 9].map((statedMs) => batchStating(statedMs, [5, 9], 'zstd', valueBytes));
    expect((await stored(batches, {}, deaths)).largest).toEqual([nowMs, 9]);
  });
});
