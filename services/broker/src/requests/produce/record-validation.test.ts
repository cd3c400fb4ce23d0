import { errorCodes } from '@naru/kafka-protocol';
import {
  BatchBuilder,
  batchHeaderBytes,
  batchLayout,
  type Compression,
  computeBatchCrc,
  DecodeBudget,
  writeInt32,
} from '@naru/record';
import { workersOf } from '@naru/runtime';
import { createSimulation } from '@naru/runtime/simulated';
import { describe, expect, test } from 'vitest';
import { defaultLogConfig, type LogConfig } from '../../log/log-config.ts';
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
  const steps = validateRecords(requested, { ...defaultLogConfig, ...config }, nowMs, new DecodeBudget(1e9), checker);
  return { simulation, node, steps };
}

/** Checks batches that must not need a worker thread. */
function check(config: Partial<LogConfig>, ...batches: readonly Uint8Array[]) {
  const { steps } = start(config, batches);
  let step = steps.next();
  for (; !step.done; step = steps.next()) expect(step.value).toBeTypeOf('number');
  const answer = step.value;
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
    expect((await checkOnThread(0))?.badRecords?.records).toMatchObject([{ index: length - 1 }]);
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
    bytes.writeBigInt64BE(BigInt(nowMs) * 1_000_000n, batchLayout.maxTimestamp);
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
