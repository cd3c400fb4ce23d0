import { describe, expect, test } from 'vitest';
import { OlderCopy, topic } from '../storage/older-copy.ts';

describe('a restarted replica does not prove its own completeness (row 66)', () => {
  test('the partition waits for a second member, and reports which member and how to override the wait', async () => {
    const scenario = await OlderCopy.prepare('killed');
    const { cluster, faulty, intact } = scenario;
    await scenario.start([faulty]);
    await cluster.sim.runFor(10_000);
    expect(cluster.leaderOf(topic, 0)).toBeUndefined();
    const { conditions } = cluster.broker(faulty);
    const text = JSON.stringify(conditions.find(({ name }) => name === 'partitions-without-leader'));
    expect(text).toMatch(
      new RegExp(`events-0 \\(waits for brokers \\d, \\d, to compare logs with broker ${faulty}\\)`),
    );
    expect(text).toContain('--election-type unclean');
    const leaders = new Set<number | undefined>();
    cluster
      .broker(faulty)
      .publisher.subscribe((image) => leaders.add(image.topics.get(topic)?.partitions[0]?.state?.leader));
    await scenario.start(intact.slice(0, 1));
    expect([...leaders].filter((id) => id !== -1)).toEqual(intact.slice(0, 1));
  });
});

describe('after an unclean election (row 67)', () => {
  test.each(['stopped', 'killed'] as const)(
    'replicas that were %s quarantine the records that they remove',
    async (stop) => {
      const scenario = await OlderCopy.prepare(stop);
      const { cluster, faulty, intact } = scenario;
      await scenario.start([faulty]);
      await cluster.sim.complete(
        scenario.client
          .admin()
          .electLeaders('unclean', [{ topic, partition: 0 }])
          .settled(),
      );
      await scenario.start(intact);
      expect(cluster.leaderOf(topic, 0)).toBe(faulty);
      expect(cluster.isrOf(topic, 0)).toHaveLength(3);
      expect(await scenario.values()).toEqual(scenario.acknowledged.slice(0, 10));
      for (const id of intact) {
        const quarantined = await scenario.quarantined(id);
        expect(scenario.acknowledged.slice(10).filter((value) => !quarantined.includes(value))).toEqual([]);
      }
    },
  );
});

describe('a replica never destroys committed records on the word of a leader (row 67)', () => {
  test('the only member of the ISR is replaced when it restarts without records that a follower has', async () => {
    const scenario = await OlderCopy.prepare('stopped');
    const { cluster, faulty, intact } = scenario;
    await scenario.onlyMember(faulty);
    await scenario.start([faulty]);
    expect(cluster.leaderOf(topic, 0)).toBe(faulty);
    await scenario.start(intact);
    expect(await scenario.values()).toEqual(scenario.acknowledged);
    expect(cluster.isrOf(topic, 0)).toHaveLength(3);
  });
});
