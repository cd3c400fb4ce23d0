import type { SeededRandom } from '@naru/runtime/simulated';
import { delayed, type HostFault, hungDisk, lossy, slowSyncs, starved } from '../service/faults.ts';
import { cut, death, down, pause } from './fault-actions.ts';
import { pick } from './parameters.ts';
import { type Action, running, type Scene } from './scene.ts';
import type { HostKind, SlowKind } from './schedule.ts';

/** Longer than the default retention. */
const clockErrorMs = 8 * 86_400_000;

function anyHost({ world, random }: Scene): readonly string[] {
  return world.nodesBeside(pick(world.serverHosts, random));
}

function slowHost(draw: (random: SeededRandom) => HostFault): Action {
  return (scene) => {
    const nodes = anyHost(scene);
    scene.world.sim.at(scene.durationMs, draw(scene.random)(scene.world, nodes));
    scene.report(nodes.join(' '));
    return true;
  };
}

/** Faults that hit all nodes of one host at once. */
export const hostFaults: Readonly<Record<HostKind | SlowKind, Action>> = {
  'host-slow-disk': slowHost((random) => slowSyncs(pick([50, 300, 1_000], random))),
  'host-hung-disk': slowHost(() => hungDisk),
  'host-starved': slowHost((random) => starved(0.1, pick([100, 500, 2_000], random))),
  'host-lossy': slowHost((random) => lossy(pick([0.03, 0.1, 0.2], random), random.chance(0.5))),
  'host-delayed': slowHost((random) => delayed(pick([50, 300], random))),
  'host-down': (scene) => down(scene, anyHost(scene), death(scene)),
  'host-isolated': (scene) => {
    const inside = anyHost(scene);
    const outside = scene.world.sim.nodes.flatMap(({ name }) => (inside.includes(name) ? [] : name));
    const pairs = inside.flatMap((a) => outside.map((b) => [a, b] as const));
    return cut(scene, pairs, false);
  },
  'host-paused': (scene) => {
    const nodes = running(scene.world, anyHost(scene));
    for (const node of nodes) pause(scene, [node]);
    return nodes.length > 0;
  },
  'host-full': ({ world, random, durationMs, report }) => {
    const node = pick(world.serverHosts, random);
    const space = world.spaces?.of(node);
    if (space === undefined) return false;
    space.fill();
    world.sim.at(durationMs, () => {
      space.foreignBytes = 0;
    });
    report(world.nodesBeside(node).join(' '));
    return true;
  },
  // Only one host may be faulty, so this is always the one whose broker other faults damage.
  'host-clock': ({ world, random, atlas, durationMs, report }) => {
    const nodes = world.nodesBeside(atlas.host);
    const setClocks = (errorMs: number): void => {
      for (const node of nodes) world.node(node).setWallOffset(errorMs);
    };
    const errorMs = pick([clockErrorMs, -clockErrorMs], random);
    setClocks(errorMs);
    world.sim.at(durationMs, () => setClocks(0));
    report(`${nodes.join(' ')} by ${errorMs} ms`);
    return true;
  },
};
