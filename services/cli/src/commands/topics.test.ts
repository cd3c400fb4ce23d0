import { Client, UnknownTopicOrPartitionError } from '@naru/client';
import { afterEach, expect, test, vi } from 'vitest';
import { command } from './topics.ts';

afterEach(() => vi.restoreAllMocks());

test('--describe leaves out topics that are deleted while it runs, unless they were requested', async () => {
  const error = new UnknownTopicOrPartitionError('it does not exist');
  const admin = {
    listTopics: async () => ['early', 'late', 'kept'].map((name) => ({ name })),
    describeTopics: (names: string[]) => ({
      settled: async () => names.map((name) => (name === 'early' ? { name, error } : { name, partitions: [] })),
    }),
    describeConfigs: (topics: { name: string }[]) => ({
      settled: async () => topics.map(({ name }) => ({ entries: [], ...(name === 'late' && { error }) })),
    }),
  };
  vi.spyOn(Client.prototype, 'admin').mockReturnValue(admin as never);
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  const describe = (...flags: string[]) => command.run(['--bootstrap-server=localhost:1', '--describe', ...flags]);
  await describe();
  expect(write.mock.calls.join().match(/Topic: \w+/g)).toEqual(['Topic: kept']);
  for (const name of ['early', 'late']) await expect(describe('--topic', name)).rejects.toThrow(/does not exist/);
});
