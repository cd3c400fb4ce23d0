import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { StreamsBuilder, type Topology } from '@naru/streams';
import { expect, test } from 'vitest';
import { Disaster } from '../simulation/restore/disaster.ts';
import { text, World } from './simulated-world.ts';

function counting(): Topology {
  const builder = new StreamsBuilder();
  builder.stream('in', text).groupByKey().count({ store: 'counts' });
  return builder.build();
}

test('state from before a restore is discarded, although the changelog has reached its position again', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'naru-state-'));
  const disaster = await Disaster.start(1, { 'group.min.session.timeout.ms': 1_000 });
  await disaster.cluster.createTopic('in', 1, 3);
  /** Runs an instance that processes one record, and returns its count of the key `a`. */
  const countAfter = async (key: string, stateDir: string | false): Promise<unknown> => {
    const world = new World(disaster.cluster);
    const { app } = await world.run(counting, { stateDir });
    await world.write('in', { key, value: 'x' });
    const count = await app.store('counts').get('a');
    await world.sim.complete(app.close());
    return count;
  };
  await countAfter('a', directory.path);
  await disaster.savePoint();
  expect(await countAfter('a', directory.path)).toBe(2n);
  await disaster.restore();
  await disaster.untilServing();
  expect(await countAfter('b', false)).toBe(1n);
  expect(await countAfter('b', directory.path)).toBe(1n);
});
