import { expect, test } from 'vitest';
import { PostponeError } from '../postpone-error.ts';
import { ScriptedCluster } from '../testing/scripted-cluster.ts';
import { ScriptedGroups } from '../testing/scripted-groups.ts';

const valid = { groupId: 'g', topics: ['t'] };

test.each([
  [{ groupId: undefined }, /^ConfigError: a worker needs a 'groupId'/],
  [{ topics: 't' }, /^ConfigError: 'topics' must be a list/],
  [{ topics: /t/, concurrency: Number.NaN }, /^ConfigError: 'topics'.*'concurrency'/],
  [{ topics: ['a b'] }, /^InvalidTopicError/],
  [{ retry: 3 }, /^ConfigError: 'retry' has the form/],
  [{ retry: { retries: 3 } }, /^ConfigError: 'retry' has the form/],
  [{ retry: { attempts: 0, backoffMs: -1 } }, /^ConfigError: 'retry.attempts'.*'retry.backoffMs'/],
  [{ jobTimeoutMs: 2 ** 31 }, /^ConfigError: 'jobTimeoutMs'/],
  [{ rateLimit: 10 }, /^ConfigError: 'rateLimit' has the form/],
  [{ rateLimit: { jobs: 0, perMs: 1 } }, /^ConfigError: 'rateLimit' has the form/],
  [{ pauseOnOutage: { after: 3 } }, /^ConfigError: 'pauseOnOutage' is true, or/],
  [{ pauseOnOutage: { failedJobs: 1, probeIntervalMs: 0 } }, /^ConfigError.*failedJobs'.*probeIntervalMs'/],
  [{ deadLetter: { topic: 'd' } }, /^ConfigError: 'deadLetter' must be a topic/],
  [{ deadLetter: 't' }, /^ConfigError: 'deadLetter' must not be one of/],
  [{ deadLetter: '' }, /^InvalidTopicError/],
  [{ signal: null, onSettled: 1 }, /^ConfigError: 'onSettled'.*'signal'/],
  [{ value: JSON }, /^ConfigError.*'deserialize'/],
  [{ autoOffsetReset: 'latest' }, /^ConfigError.*set share.auto.offset.reset for its group/],
  [{ orderBy: 'partition' }, /'orderBy' of a worker must be 'key'/],
  [{ checkGroupSettings: 'no' }, /'checkGroupSettings' must be true or false/],
  [{ priority: 1 }, /priority/],
])('a worker rejects %o', async (options, expected) => {
  const client = (await ScriptedCluster.start(1)).client();
  const start = async (): Promise<unknown> => client.worker({ ...valid, ...(options as object) }, () => {});
  expect(await start().catch(String)).toMatch(expected);
});

test.each([-1, Number.NaN, 13 * 3_600_000, '5'])('a job cannot be postponed by %o', (delayMs) => {
  expect(() => new PostponeError(delayMs as number)).toThrow(/at most 12 hours.*producer\.schedule/);
});

test('a worker fails on brokers without share groups', async () => {
  const groups = new ScriptedGroups();
  const cluster = await ScriptedCluster.start(1, 1, (id) => groups.services(id));
  const worker = cluster.client().worker(valid, () => {});
  expect(await cluster.run(worker.done.catch(String))).toMatch(/^UnsupportedVersionError: a worker needs share groups/);
  expect(worker.health().status).toBe('failed');
});
