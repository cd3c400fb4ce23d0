// Decisions that the metadata has overtaken or does not support. In a simulated cluster, these windows are very short.

import { silentLogger } from '@naru/observability';
import { describe, expect, test, vi } from 'vitest';
import { StorageError } from '../../log/log-errors.ts';
import { batch, LogWorld, smallConfig } from '../../log/testing/log-world.ts';
import { permit } from '../../log/testing/permit.ts';
import { ClusterModel, topicIdOf } from '../../metadata/testing/cluster-model.ts';
import { describeExpired } from './expiry.ts';
import { RemovalGate } from './removal-gate.ts';

const followed = { leader: 2, leaderEpoch: 5 };
/** The leader lacks the last two of three committed records. */
const request = { to: 1, logEndOffset: 3, highWatermark: 3, lastEpoch: 4, isSuperseded: false };

/** Broker 1 has three old records of epoch 4, and follows broker 2. No other host has confirmed its clock. */
async function setUp(config = {}) {
  const world = new LogWorld(1, { ...smallConfig, ...config });
  await world.start();
  const log = await world.log('t', topicIdOf('t'));
  await world.complete(log.assignEpoch(4, 0));
  for (let i = 0; i < 3; i++) log.appendAsLeader(batch(1), 4, 1_000);
  const cluster = await ClusterModel.create([1, 2]);
  await cluster.createTopic('t', [[1, 2]], { 'retention.ms': '1', 'cleanup.policy': 'delete' });
  const isr = [1, 2].map((brokerId) => ({ brokerId, brokerEpoch: cluster.epoch(brokerId) }));
  const setState = (change = {}) =>
    cluster.setState('t', 0, { ...followed, isr, elr: [], controllerEpoch: 1, deletedBelow: 0, ...change });
  await setState();
  const { runtime } = world.node;
  const clock = { host: runtime.clock, wallMs: () => runtime.clock.wallMs(), confirmedMs: () => undefined };
  const warn = vi.fn();
  const changeIsr = vi.fn().mockResolvedValue({ ok: true, version: 9 });
  const gate = new RemovalGate({
    brokerId: 1,
    runtime,
    image: () => cluster.image,
    self: () => isr[0],
    highWatermarkOf: () => 3,
    logs: world.manager,
    isrWriter: { changeIsr },
    witnesses: { clock, refresh: async () => {}, defaults: () => [] },
    logger: { ...silentLogger, warn, info: () => {}, error: () => {} },
    onRefusalsChanged: () => {},
    onDamageChanged: () => {},
  } as never);
  return { world, log, gate, setState, warn, changeIsr, range: () => [log.logStartOffset, log.logEndOffset] };
}

describe('the end of a log', () => {
  test.each(['truncate', 'restart'] as const)('%s removes nothing for a leader that was replaced', async (removal) => {
    const { world, log, gate, setState, range } = await setUp();
    await setState({ leaderEpoch: 6 });
    const isDone = await world.complete(gate.end[removal](log, followed, { ...request, isSuperseded: true }));
    expect([isDone, range()]).toEqual([false, [0, 3]]);
  });

  test('a refusal is withdrawn when the leader has committed records that supersede the refused ones', async () => {
    const { world, log, gate, range } = await setUp();
    await world.complete(gate.end.truncate(log, followed, request));
    expect([gate.end.refusals.size, range()]).toEqual([1, [0, 3]]);
    await world.complete(gate.end.truncate(log, followed, { ...request, isSuperseded: true }));
    expect([gate.end.refusals.size, range()]).toEqual([0, [0, 1]]);
  });
});

describe('the start of a log', () => {
  test('a deletion beyond the end, as after a truncation, deletes nothing', async () => {
    const { world, log, gate, range } = await setUp();
    expect([await world.complete(gate.start.deleteBefore(log, 4, 'a request')), range()]).toEqual([false, [0, 3]]);
  });

  test('no record expires before another host has confirmed the time', async () => {
    const { world, log, gate, range } = await setUp({ 'retention.ms': 1 });
    await world.complete(gate.start.applyRetention(log));
    expect([gate.withheld.get(log)?.reason, range()]).toEqual([expect.stringContaining('check the clock'), [0, 3]]);
  });

  test('a broker without the replica confirms no expiry', async () => {
    expect(await describeExpired(undefined, { nowMs: 1e13, retentionMs: 1 } as never)).toEqual({ endOffset: 0 });
  });

  test.each([true, false])('only a log that is not tiered is compacted (tiered: %s)', async (isTiered) => {
    const { log, gate } = await setUp({ 'cleanup.policy': ['compact'], 'remote.storage.enable': isTiered });
    expect(gate.start.compactionOf(log) === undefined).toBe(isTiered);
  });

  test.each([true, false])(
    'the end of tiered storage discards remote records only if a setting says so: %s',
    async (discards) => {
      const { world, log, gate, changeIsr } = await setUp({ 'remote.log.delete.on.disable': discards });
      await world.complete(log.lifecycle.deleteRecordsBefore(permit, 2));
      await world.complete(gate.tier.disable(log));
      expect(changeIsr.mock.calls.map(([{ state }]) => state.deletedBelow)).toEqual(discards ? [2] : []);
    },
  );
});

describe('a whole log', () => {
  test('loses no record while the metadata lacks its partition', async () => {
    const { world, gate } = await setUp({ 'retention.ms': 1, 'cleanup.policy': ['compact', 'delete'] });
    const log = await world.log('other', topicIdOf('other'));
    await world.complete(log.assignEpoch(4, 0));
    for (let i = 0; i < 3; i++) log.appendAsLeader(batch(1), 4, 1_000);
    await world.complete(gate.end.truncate(log, followed, { ...request, isSuperseded: true }));
    await world.complete(gate.start.deleteBefore(log, 2, 'a request'));
    await world.complete(gate.start.applyRetention(log));
    gate.start.repeatDeletion(log);
    await world.complete(gate.removeReplica(log));
    await world.simulation.runFor(1_000);
    expect([log.logStartOffset, log.logEndOffset, log.state.kind]).toEqual([0, 3, 'open']);
    expect(gate.start.compactionOf(log)).toBeUndefined();
  });

  test('stays if its replica was assigned again before the removal', async () => {
    const { world, log, gate, setState } = await setUp();
    await setState({ removed: new Map([[1, 5]]) });
    await world.complete(gate.removeReplica(log));
    expect(world.manager.get(log.topicId, 0)).toBe(log);
  });

  test('is not damaged by a leader epoch of a deleted topic until that epoch has a batch', async () => {
    const { world, log, gate, setState } = await setUp();
    await setState({ firstEpoch: 5 });
    await world.complete(log.lifecycle.truncateTo(permit, 0));
    await world.complete(log.assignEpoch(4, 0));
    gate.repair.inspect(log);
    expect(log.damage).toBeUndefined();
    log.appendAsLeader(batch(1), 4, 1_000);
    gate.repair.inspect(log);
    expect(log.damage?.reason).toContain('deleted topic');
  });

  test('causes a warning, and no crash, if its removal at the start fails', async () => {
    const { world, gate, warn } = await setUp();
    await world.log('other', topicIdOf('other'));
    vi.spyOn(gate, 'removeReplica').mockRejectedValue(new StorageError('failed', 'the disk has failed'));
    gate.removeUnassigned();
    await world.simulation.runFor(10);
    expect(warn.mock.calls).toMatchObject([[{ topic: 'other' }, 'could not delete the log of a removed replica']]);
  });
});
