import { TurnScheduler } from '@naru/runtime';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import { replicaSurvey } from './replica-survey.ts';

test('a search that waits for its turn does not report the replicas that have recovered', async () => {
  const simulation = createSimulation({ seed: 1 });
  const scheduler = new TurnScheduler(simulation.addNode('broker-1').runtime);
  const replica = (id: number, isDamaged: boolean) => ({ id, isDamaged });
  const [recovering, lasting, failing] = [replica(0, true), replica(1, true), replica(2, false)];
  const replicas = { hosted: [recovering, lasting, failing], revision: 0 };
  const troubled = replicaSurvey(replicas as unknown as ReplicaManager, scheduler);
  expect(troubled()).toEqual([recovering, lasting]);

  recovering.isDamaged = false;
  failing.isDamaged = true;
  replicas.revision++;
  scheduler.spend(1_000);
  expect(troubled()).toEqual([lasting]);
  await simulation.runFor(100);
  expect(troubled()).toEqual([lasting, failing]);
});
