import { dataDirectories, pick } from './parameters.ts';
import { type Action, brokerHosts, type Scene } from './scene.ts';
import type { OperationKind } from './schedule.ts';

/** In bytes per second. A move can finish only if the throttle exceeds the rate of the producers. */
const throttleOf = ({ random }: Scene): number => pick([2_000_000, 20_000_000, Number.POSITIVE_INFINITY], random);

/** Changes of the cluster's nodes, and faults of single data directories. */
export const operations: Readonly<Record<OperationKind, Action>> = {
  'add-broker': ({ resizing, report }) => {
    report(resizing.addBroker());
    return true;
  },
  rebalance: (scene) => {
    scene.resizing.rebalance(throttleOf(scene));
    scene.report('all topics');
    return true;
  },
  'remove-broker': (scene) => {
    const id = 1 + scene.random.nextInt(scene.world.parameters.brokers);
    scene.resizing.removeBroker(id, throttleOf(scene));
    scene.report(`b${id}`);
    return true;
  },
  // c1 stays, because other faults damage its disk.
  'replace-coordinator': ({ world, random, members, report }) => {
    const id = pick(world.coordinatorIds.slice(1), random);
    if (!members.replace(id)) return false;
    report(`c${id}`);
    return true;
  },
  'full-directory': ({ world, random, durationMs, report }) => {
    const host = pick(brokerHosts(world), random);
    const volume = world.node(host).disk.volume(dataDirectories[0]);
    volume.fill();
    world.sim.at(durationMs, () => volume.heal());
    report(`${host} ${dataDirectories[0]}`);
    return true;
  },
  // The directory stays offline until its broker restarts.
  'unmount-directory': ({ world, atlas, durationMs, report }) => {
    const { host } = atlas;
    if (!world.brokers.has(atlas.victim)) return false;
    const volume = world.node(host).disk.volume(dataDirectories[1]);
    volume.unmount();
    atlas.isUnmounted = true;
    world.sim.at(durationMs, () => {
      world.kill(host);
      volume.heal();
      atlas.isUnmounted = false;
      world.start(host);
    });
    report(`${host} ${dataDirectories[1]}`);
    return true;
  },
  'move-directory': ({ placement, random, report }) => {
    report(placement.moveDirectory(random));
    return true;
  },
};
