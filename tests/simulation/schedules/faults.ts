import { schedulesTopic } from '../../../services/broker/src/metadata/schedules-topic.ts';
import { partitionOf } from '../../../services/broker/src/state-topics/key-partition.ts';
import { remindersTopic } from '../../harness/schedules/workload.ts';
import { bounce } from '../swarm/fault-actions.ts';
import { type Action, brokerHosts, running } from '../swarm/scene.ts';
import type { ReminderKind } from '../swarm/schedule.ts';

export const reminderFaults: Readonly<Record<ReminderKind, Action>> = {
  // The client, the followers and the targets each may miss the last messages of the coordinator.
  'interrupt-delivery': (scene) => {
    const { world, random, after, happened } = scene;
    const [broker] = world.brokers.values();
    const partition = partitionOf(remindersTopic.name, broker?.schedules.shardsCount || 1);
    const host = `b${world.control.stateOf(schedulesTopic, partition)?.leader}`;
    if (!brokerHosts(world).includes(host)) return false;
    for (const other of ['admin', ...brokerHosts(world)])
      if (other !== host && random.chance(0.5)) world.sim.network.clog(host, other, 600, { oneWay: true });
    after(random.nextInt(500), () => {
      for (const other of ['admin', ...brokerHosts(world)]) world.sim.network.resetConnections(host, other);
      if (bounce(scene, running(world, [host]))) happened();
    });
    return false;
  },
  // Unlike the error of `host-clock`, this one is too small for a broker to distrust its clock.
  'skew-clock': ({ world, random, atlas, durationMs, report }) => {
    const nodes = world.nodesBeside(atlas.host);
    const errorMs = random.nextInt(16_001) - 8_000;
    for (const node of nodes) {
      world.node(node).setWallOffset(errorMs);
      world.sim.at(durationMs, () => world.node(node).setWallOffset(0));
    }
    report(`${nodes.join(' ')} by ${errorMs} ms`);
    return true;
  },
};
