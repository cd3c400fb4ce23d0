import { expect, test } from 'vitest';
import { checkService } from '../checkers/service.ts';
import { ServiceStage } from './stage.ts';

test('a backup gets a complete point beside a slow host, without delaying writes', { timeout: 120_000 }, async () => {
  const stage = await new ServiceStage({ seed: 1, workloads: ['records'] }).start();
  const { sim, world, victim } = stage;
  const admin = stage.load.client().admin();
  const state = () => world.brokers.get((victim % 3) + 1)?.publisher.image.backup;
  stage.inject('delay-300');
  await sim.runFor(5_000);
  await sim.complete(admin.enableBackup({ url: 's3://backups' }));
  await stage.until(() => (state()?.endedRound ?? 0) > 0);
  checkService(stage.figures());
  expect(state()).toMatchObject({ failures: 0, point: expect.any(String) });
});
