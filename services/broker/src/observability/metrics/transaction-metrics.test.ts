import { Metrics } from '@naru/observability';
import { expect, test } from 'vitest';
import { ProducerState } from '../../log/producers/producer-state.ts';
import { marker, transactionalBatch } from '../../log/testing/transactional-log.ts';
import { type MeasuredTransactions, registerTransactionMetrics } from './transaction-metrics.ts';

const minuteMs = 60_000;

test('a transaction is late five minutes after the longest timeout, on the leader only', () => {
  const producers = new ProducerState();
  producers.appended(transactionalBatch({ producerId: 7 }), 0);
  const leader = { isLeader: true, log: { producers } };
  const hosted = [{ partition: leader }, { partition: { ...leader, isLeader: false } }, { partition: undefined }];
  let nowMs = 0;
  const parts = {
    replicas: { hosted },
    coordinator: { shards: [{ transactions: { size: 2, open: new Set(['shop']) } }] },
    sender: { leaderlessCount: 2 },
    clock: { wallMs: () => nowMs },
    timeoutMsMax: 15 * minuteMs,
  };
  const metrics = new Metrics();
  registerTransactionMetrics(metrics, parts as unknown as MeasuredTransactions);
  const read = (name: string) => Number(new RegExp(`^\\w*${name} (\\d+)$`, 'm').exec(metrics.format())?.[1]);
  const lateAfter = (minutes: number): number => {
    nowMs = minutes * minuteMs;
    return read('partitionswithlatetransactionscount');
  };
  expect([lateAfter(20), lateAfter(21)]).toEqual([0, 1]);
  expect([read('unknowndestinationqueuesize'), read('naru_open_transactions')]).toEqual([2, 1]);
  producers.appended(marker(7, 'abort'), 0);
  expect(lateAfter(21)).toBe(0);
});
