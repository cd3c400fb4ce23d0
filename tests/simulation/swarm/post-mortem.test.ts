import { expect, test } from 'vitest';
import { CoordinatorChecker } from '../checkers/coordinator.ts';
import { Truth } from '../checkers/truth.ts';
import { History } from './history.ts';
import { drawParameters } from './parameters.ts';
import { postMortem } from './post-mortem.ts';
import { RunLog } from './run-log.ts';
import { Workload } from './workload.ts';
import { World } from './world.ts';

test('a violation is explained with the replicas, the records that one of them lacks, and the last faults', async () => {
  const topics = [{ name: 'orders', partitions: 1, replicas: 3, minInSync: 2, flushBeforeAck: true }];
  const runLog = new RunLog(() => {});
  const world = new World({ ...drawParameters(1, 'all'), brokers: 3, coordinators: 1, topics }, runLog);
  const { sim } = world;
  const history = new History();
  const workload = new Workload(world, history, runLog);
  world.startAll();
  await sim.runUntil(() => world.brokers.size === 3);
  await sim.complete(workload.createTopics());
  await sim.runFor(500);
  for (const [id, coordinator] of world.coordinators) new CoordinatorChecker(world).afterEvent(id, coordinator);
  const follower = world.control.replicasOf('orders', 0)[2];
  world.node(`b${follower}`).pause();
  runLog.write('FAULT', '#0 pause-broker');
  workload.start();
  await sim.runUntil(() => history.ackedCount > 0);

  const text = postMortem({ world, truth: new Truth(), history, runLog }, 'R2', 'R2: orders-0').join('\n');
  expect(text).toMatch(new RegExp(`^ {2}b${follower} follower in epoch 0: 0 to 0, synced to 0`, 'm'));
  expect(text).toMatch(/^ {4}@\d+ p\d+\/\d+ to orders-0, sent at \d+ ms, acknowledged at \d+ ms$/m);
  expect(text).toMatch(/ FAULT {2}#0 pause-broker$/);
});
