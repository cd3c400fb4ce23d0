// Tests that `naru apply` and `naru export` report what the simulated cluster has.
import { logConfigDefinition } from '@naru/broker/validation';
import { type Admin, Client, ThrottlingQuotaExceededError } from '@naru/client';
import { describe, expect, test, vi } from 'vitest';
import { type ApplyOptions, applyFile, type Result } from '../../../services/cli/src/apply/apply.ts';
import { parseClusterFile } from '../../../services/cli/src/apply/cluster-file.ts';
import { exportCluster } from '../../../services/cli/src/apply/export.ts';
import { loginsOf } from '../../../services/cli/src/apply/logins.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

const settling = (outcomes: unknown): never => ({ settled: async () => outcomes }) as never;

type Resource = { readonly type: 'topic' | 'broker' | 'group'; readonly name: string };
type Apply = (file: object, options?: Partial<ApplyOptions>) => Promise<Result>;

const timeoutMs = 15_000;
const topicsOf = (count: number, partitions: number): object => ({
  topics: Array.from({ length: count }, (_, i) => ({ name: `t${i}`, partitions, replicationFactor: 1 })),
});
const quotaOf = (rate: number): object => ({ quotas: { user: null, controller_mutation_rate: rate } });
const namesIn = ({ changes }: Result): unknown[] => changes.map(({ text }) => /t\d+/.exec(text)?.[0]).sort();
const namesOn = async (admin: Admin): Promise<string[]> => (await admin.listTopics()).map(({ name }) => name);

describe.each(['naru', 'kafka'] as const)('over the protocol of %s', (protocol) => {
  async function withCluster(work: (apply: Apply, admin: Admin) => Promise<void>, brokers = 1): Promise<void> {
    const cluster = await SimulatedCluster.start({ seed: 1, brokers, coordinators: 1 });
    const { runtime } = cluster.client;
    const settings = { runtime, protocol, 'bootstrap.servers': 'b1:9092', 'default.api.timeout.ms': timeoutMs };
    const admin = new Client({ ...settings, logger: false }).admin();
    const defaults = { runtime, timeoutMs, signal: new AbortController().signal };
    const apply: Apply = (file, options) => {
      const parsed = parseClusterFile(JSON.stringify(file), () => undefined);
      return applyFile(admin, loginsOf(settings), parsed, { ...defaults, ...options });
    };
    await cluster.sim.complete(work(apply, admin), 600_000);
  }

  test('partitions with another number of replicas are named', () =>
    withCluster(async (apply, admin) => {
      await admin.createTopics([{ name: 'a', assignments: [[1], [1], [1]] }]).orThrow();
      await admin.alterPartitionReassignments([{ topic: 'a', partition: 1, replicas: [1, 2] }]).orThrow();
      while ((await admin.listPartitionReassignments()).length > 0);
      const lacking = expect.stringContaining('1 replica of partitions 0, 2,');
      expect(await apply({ topics: { name: 'a', replicationFactor: 2 } })).toMatchObject({
        outcome: 'refused',
        mistakes: [{ message: lacking }],
      });
      expect(await apply({ topics: { name: 'a', replicationFactor: 1 } })).toMatchObject({
        outcome: 'applied',
        warnings: [{ value: expect.stringContaining('2 replicas of partition 1,') }],
      });
      const text = expect.stringMatching(/replicationFactor: 2 # .*partitions 0, 2/);
      expect(await exportCluster(admin, {})).toEqual({ text, warnings: [lacking] });
    }, 2));

  test('a number is described and compared by its value, however it was stored', () =>
    withCluster(async (apply, admin) => {
      await apply(topicsOf(1, 1));
      const topic = { type: 'topic', name: 't0' } as const;
      const roundTrip = async (resource: Resource, name: string, text: string): Promise<unknown> => {
        await admin.incrementalAlterConfigs([{ resource, set: { [name]: text } }]).orThrow();
        return (await admin.describeConfigs([resource]).settled())[0]?.entries.find((one) => one.name === name)?.value;
      };
      for (const [name, setting] of Object.entries(logConfigDefinition.settings)) {
        if (!('default' in setting) || typeof setting.default !== 'number') continue;
        const text = setting.default.toExponential();
        expect(await roundTrip(topic, name, text), name).toBe(String(setting.default));
        const result = await apply({ topics: { name: 't0', partitions: '1e+00', configs: { [name]: text } } });
        expect(result, name).toMatchObject({ outcome: 'applied', changes: [] });
      }
      for (const name of ['', '1'])
        expect(await roundTrip({ type: 'broker', name }, 'log.retention.ms', '6.048e+08')).toBe('604800000');
      expect(await roundTrip({ type: 'group', name: 'g' }, 'consumer.session.timeout.ms', '5e+04')).toBe('50000');
      for (const long of ['9007199254740993', '9007199254740995']) {
        await apply({ topics: { name: 't0', configs: { 'retention.ms': `${long}.0` } } });
        expect((await exportCluster(admin, {})).text).toContain(long);
      }
    }));

  test.each([
    { rate: 2, count: 20, partitions: 6 },
    { rate: 0.01, count: 5, partitions: 1 },
  ])('a quota of $rate partitions per second is awaited while there is progress', ({ rate, count, partitions }) =>
    withCluster(async (apply, admin) => {
      await apply(quotaOf(rate));
      const result = await apply(topicsOf(count, partitions));
      expect(result).toMatchObject({ outcome: 'applied', mistakes: [], changes: { length: count } });
      expect(namesIn(result)).toEqual(await namesOn(admin));
    }),
  );

  test('the wait ends without progress, and earlier if the cause is not the quota', () =>
    withCluster(async (apply, admin) => {
      await apply(quotaOf(0.0001));
      expect(await apply(topicsOf(3, 1))).toMatchObject({
        outcome: 'interrupted',
        changes: { length: 1 },
        mistakes: [{ message: expect.stringMatching(/300 seconds.*controller_mutation_rate/) }],
      });
      const full = [
        {
          name: 't1',
          topicId: '',
          partitions: 1,
          replicationFactor: 1,
          error: new ThrottlingQuotaExceededError('the memory is full'),
        },
      ];
      vi.spyOn(admin, 'createTopics').mockReturnValueOnce(settling([])).mockReturnValue(settling(full));
      expect((await apply(topicsOf(2, 1))).mistakes[0]?.message).toMatch(/15 seconds: the memory is full/);
    }));

  test('an interrupted run lists exactly its changes, and the next run makes the others', () =>
    withCluster(async (apply, admin) => {
      await apply(quotaOf(1));
      const interruption = new AbortController();
      const first = await apply(topicsOf(8, 2), {
        signal: interruption.signal,
        onQuotaWait: () => interruption.abort(),
      });
      expect(first).toMatchObject({ outcome: 'interrupted', mistakes: [] });
      expect(namesIn(first)).toEqual(await namesOn(admin));
      const second = await apply(topicsOf(8, 2));
      expect(second).toMatchObject({ outcome: 'applied', changes: { length: 8 - first.changes.length } });
    }));

  test.each([true, false])('an interruption does not wait for a silent broker (while validating: %s)', (isEarly) =>
    withCluster(async (apply, admin) => {
      const interruption = new AbortController();
      const create = vi.spyOn(admin, 'createTopics');
      if (!isEarly) create.mockReturnValueOnce(settling([]));
      create.mockImplementation(() => settling(new Promise(() => queueMicrotask(() => interruption.abort()))));
      const { outcome, mistakes } = await apply(topicsOf(3, 1), { signal: interruption.signal });
      expect([outcome, ...mistakes.map(({ message }) => message)]).toEqual(
        isEarly ? ['refused'] : ['interrupted', expect.stringContaining('and 2 more may have been made')],
      );
    }),
  );
});
