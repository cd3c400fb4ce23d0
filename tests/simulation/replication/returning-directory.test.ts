import { describe, expect, test } from 'vitest';
import { electionStage, topic } from './election-stage.ts';

async function stageOf(replicas: number[], directories = '/data') {
  const brokerConfig = { 'log.dirs': directories };
  const stage = await electionStage({}, { replicas, brokerConfig });
  const { cluster, sim } = stage;
  await stage.write(30);
  return {
    ...stage,
    /** Restarts these brokers together, with another `log.dirs`. */
    startOn: async (logDirs: string, ids = replicas) => {
      for (const id of ids) cluster.crashBroker(id);
      brokerConfig['log.dirs'] = logDirs;
      for (const id of ids) await cluster.restartBroker(id);
      await sim.runFor(8_000);
    },
    leader: () => cluster.leaderOf(topic, 0),
  };
}

describe('a broker that returns to its own data directory (R7)', () => {
  test.each([
    { replicas: [2], own: '/data', wrong: ['/other'] },
    { replicas: [2], own: '/data', wrong: ['/other', '/third', '/other'] },
    { replicas: [2], own: '/data,/data2', wrong: ['/other,/third'] },
    { replicas: [2], own: '/data,/data2', wrong: ['/data2,/other'] },
    { replicas: [1, 2, 3], own: '/data', wrong: ['/other'] },
  ])('resumes a partition that had no leader meanwhile: %j', async ({ replicas, own, wrong }) => {
    const stage = await stageOf(replicas, own);
    for (let round = 0; round < 2; round++) {
      for (const logDirs of wrong) await stage.startOn(logDirs);
      expect(stage.leader()).toBeUndefined();
      await stage.startOn(own);
      expect(await stage.read()).toEqual(stage.values);
      await stage.write(5);
    }
    expect(await stage.read()).toEqual(stage.values);
  });

  test('is named by the condition while it runs on another directory', async () => {
    const stage = await stageOf([2]);
    await stage.startOn('/other');
    const conditions = stage.cluster.brokers.flatMap((broker) => broker.conditions);
    expect(conditions.find(({ name }) => name === 'partitions-without-leader')?.text).toContain(
      'events-0 (its records are in a former data directory of broker 2: mount that disk, or restore log.dirs)',
    );
  });

  test('does not inherit what it has acknowledged in the other directory', async () => {
    const stage = await stageOf([2, 3]);
    await stage.startOn('/other', [2]);
    await stage.untilIsr(2);
    stage.cluster.crashBroker(3);
    await stage.untilIsr(1);
    await stage.write(5);
    await stage.startOn('/data', [2]);
    await stage.sim.runFor(40_000);
    expect(stage.leader()).toBeUndefined();
    await stage.startOn('/other', [2]);
    expect(await stage.read()).toEqual(stage.values);
  });

  test('does not lead if another replica has committed records meanwhile', async () => {
    const stage = await stageOf([2, 3]);
    stage.cluster.crashBroker(2);
    await stage.untilIsr(1);
    await stage.write(5);
    stage.cluster.crashBroker(3);
    await stage.startOn('/other', [2]);
    await stage.startOn('/data', [2]);
    await stage.sim.runFor(40_000);
    expect(stage.leader()).toBeUndefined();
    await stage.startOn('/data', [3]);
    expect(await stage.read()).toEqual(stage.values);
  });
});
