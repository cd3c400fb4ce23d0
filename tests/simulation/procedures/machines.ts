import type { DiskImage, SimulatedNode } from '@naru/runtime/simulated';
import { death } from '../swarm/fault-actions.ts';
import { pick } from '../swarm/parameters.ts';
import type { Scene } from '../swarm/scene.ts';

/** What the old process does while the operator believes it to be gone. */
const absences = ['frozen', 'frozen', 'cut off', 'killed', 'running'] as const;
export type Absence = (typeof absences)[number];

/** Takes a process away, and returns the function that lets it return. */
export function takeAway(scene: Scene, node: SimulatedNode, absence: Absence): () => void {
  const { world } = scene;
  const { network } = world.sim;
  if (absence === 'frozen') node.pause();
  if (absence === 'killed') world.kill(node.name, death(scene));
  if (absence === 'cut off') network.isolate(node.name);
  return () => {
    if (absence === 'cut off') for (const other of world.sim.nodes) network.heal(node.name, other.name);
    node.resume();
    world.start(node.name);
  };
}

/**
 * Starts a node on a new machine, with the disk that `diskOf` derives from the old one. The old process returns when
 * the fault ends, often while its replacement or all its peers are down, because it can do the most harm then. The
 * operator finally turns off one of the two machines.
 */
export function replaceMachine(
  scene: Scene,
  host: string,
  peers: readonly string[],
  diskOf: (current: DiskImage) => DiskImage,
): boolean {
  const { world, random, after, durationMs, report } = scene;
  if (world.formerHosts.some((name) => world.installedOn(name)?.host === host)) return false;
  const sessionMs = world.sessionTimeoutMs;
  const old = world.node(host);
  const former = world.replaceMachine(host);
  const absence = pick(absences, random);
  const letReturn = takeAway(scene, old, absence);
  world.node(host).disk.restore(diskOf(old.disk.image()));
  const startMs = random.nextInt(sessionMs);
  after(startMs, () => world.start(host));
  const down = pick([[], [host], peers, peers], random);
  const keepsOld = random.chance(0.25);
  after(startMs + sessionMs + durationMs, () => {
    for (const peer of down) {
      world.kill(peer, death(scene));
      after(random.nextInt(3 * sessionMs), () => world.start(peer));
    }
    after(random.nextInt(sessionMs), letReturn);
    after(2 * sessionMs + random.nextInt(3 * sessionMs), () => {
      if (keepsOld) world.exchangeMachines(former);
      world.retire(former);
      world.start(host);
    });
  });
  report(`${host}; ${former} is ${absence}, returns while [${down}] are down, and is ${keepsOld ? 'kept' : 'ended'};`);
  return true;
}
