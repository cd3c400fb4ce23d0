import { batchLayout } from '@naru/record';
import { expect, test } from 'vitest';
import { batch, LogWorld } from './testing/log-world.ts';

// Row 62: with the corrupt epoch, the log would look more recent than every other replica in an election.
test('a corrupt leader epoch beyond the recovery point is rejected at every restart', async () => {
  const world = new LogWorld('corrupt-epoch');
  const log = await world.open();
  await world.complete(log.leaderEpochs.assign(2, 0));
  const first = batch(1);
  for (const records of [first, batch(1), batch(1)]) log.appendAsLeader(records, 2, 0);
  await world.complete(log.flush());
  world.node.crash();
  const lowestEpochByte = first.length + batchLayout.partitionLeaderEpoch + 3;
  world.node.disk.flipBit(world.path('00000000000000000000.log'), 8 * lowestEpochByte + 4);

  for (let restart = 0; restart < 3; restart++) {
    const recovered = await world.open();
    expect(recovered.damage).toMatchObject({ offset: 1, beyondRecoveryPoint: true });
    expect(recovered.latestEpoch).toBe(2);
    world.node.crash();
  }
});

test.each([1, 2])('it is also rejected at the end of a segment, before %i further batches', async (further) => {
  const world = new LogWorld('corrupt-epoch');
  const log = await world.open();
  await world.complete(log.leaderEpochs.assign(2, 0));
  const sizes = [];
  while (log.segments.length < 2) {
    const records = batch(1);
    sizes.push(records.length);
    log.appendAsLeader(records, 2, 0);
  }
  if (further === 2) log.appendAsLeader(batch(1), 2, 0);
  await world.complete(log.flush());
  world.node.crash();
  const position = sizes.slice(0, -2).reduce((sum, size) => sum + size, batchLayout.partitionLeaderEpoch + 3);
  world.node.disk.flipBit(world.path('00000000000000000000.log'), 8 * position + 4);

  for (let restart = 0; restart < 3; restart++) {
    const recovered = await world.open();
    expect(recovered.damage).toMatchObject({ offset: sizes.length - 2, beyondRecoveryPoint: true });
    expect(recovered.latestEpoch).toBe(2);
    world.node.crash();
  }
});
