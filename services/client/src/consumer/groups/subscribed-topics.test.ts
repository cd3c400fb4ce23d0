import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import type { Cluster } from '../../cluster/cluster.ts';
import { SubscribedTopics } from './subscribed-topics.ts';

test.each([1, 2, 3, 4])('a topic that appears after %i lookups of a pattern causes a rebalance', async (before) => {
  let lookups = 0;
  const due: (() => void)[] = [];
  const fetch = async () => ({
    topics: (++lookups > before ? ['a', 'b'] : ['a']).map((name) => ({ name, errorCode: 0 })),
  });
  const after = (_: number, callback: () => void) => {
    due.push(callback);
    return { cancel() {} };
  };
  const cluster = { metadata: { fetch, onRefresh() {} }, problems: { clear() {} }, runtime: { timers: { after } } };
  const options = { signal: new AbortController().signal, excludeInternal: true, maxAgeMs: 1, onChange: vi.fn() };
  const topics = new SubscribedTopics(cluster as unknown as Cluster, options);
  topics.set(/./);
  await topics.resolve();
  for (let i = 0; i < 10; i++) await nextTurn(due.shift()?.());
  expect(options.onChange).toHaveBeenCalledOnce();
});
