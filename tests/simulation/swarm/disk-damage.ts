import type { DiskImage } from '@naru/runtime/simulated';
import { changedPaths, damaged, targetsOn } from '../damage/file-damage.ts';
import { pick } from './parameters.ts';
import { brokerHosts, coordinatorHosts, type Scene } from './scene.ts';

/** Many kinds of damage change nothing, such as a flipped bit in an empty file, or are not allowed in the run. */
const attemptsMax = 30;

/** Damages the victim broker in any of the ways of `npm run sim:damage`. */
export function damageBroker(scene: Scene): boolean {
  const { world, atlas } = scene;
  const changed = strike(scene, atlas.host, brokerHosts(world), (path) => atlas.mayDamage(world, path));
  for (const path of changed) atlas.damaged.add(path);
  return changed.length > 0;
}

/** Like `damageBroker`, but for `c1`, the only coordinator that may lose synced data (see `failing-sync`). */
export function damageCoordinator(scene: Scene): boolean {
  const { world, members } = scene;
  if (!members.mayForget('c1')) return false;
  const isDamaged = strike(scene, 'c1', coordinatorHosts(world), () => true).length > 0;
  if (isDamaged) world.forgetful.add('c1');
  return isDamaged;
}

/** Flips any bit of a committed batch while the victim runs. Returns a description, or undefined if it has none. */
export function flipCommittedBit({ world, random, atlas }: Scene): string | undefined {
  const batch = atlas.committedBatch(world, random);
  if (batch === undefined) return undefined;
  const bit = 8 * batch.position + random.nextInt(8 * batch.length);
  world.node(atlas.host).disk.flipBit(batch.path, bit);
  atlas.damaged.add(batch.path);
  return `${atlas.host} ${batch.path} bit ${bit}`;
}

/** Kills the victim, alone or with all its peers, and damages its disk. Returns the paths that have changed. */
function strike(
  scene: Scene,
  victim: string,
  peers: readonly string[],
  isAllowed: (path: string) => boolean,
): string[] {
  const { world, random, after, durationMs, report } = scene;
  const { disk } = world.node(victim);
  const damage = drawDamage(scene, victim, disk.image(), isAllowed);
  if (damage === undefined) return [];
  const hosts = random.chance(0.4) ? peers : [victim];
  for (const host of hosts) world.kill(host);
  disk.restore(damage.image);
  // The other nodes restart so late that their sessions have expired and the victim could be elected without them.
  const sessionMs = world.sessionTimeoutMs;
  const isFirst = hosts.length > 1 && random.chance(0.7);
  for (const host of hosts) {
    const isLate = hosts.length > 1 && isFirst !== (host === victim);
    after(isLate ? sessionMs + random.nextInt(sessionMs) : random.nextInt(durationMs), () => world.start(host));
  }
  report(`${victim} ${damage.text}; killed ${hosts.join(' ')}${isFirst ? `, ${victim} is back first` : ''}`);
  return damage.changed;
}

function drawDamage({ random, atlas }: Scene, victim: string, before: DiskImage, isAllowed: (path: string) => boolean) {
  // Most files are indexes, so each type of target is drawn equally often, regardless of its file count.
  const sorts = [...Map.groupBy(targetsOn(before), ({ name, paths }) => sortOf(name, paths, before)).values()];
  for (let attempt = 0; attempt < attemptsMax && sorts.length > 0; attempt++) {
    const target = pick(pick(sorts, random), random);
    const kind = pick(target.kinds, random);
    const image = damaged(before, target, kind, atlas.backupsOf(victim));
    const changed = changedPaths(before, image);
    if (changed.length > 0 && changed.every(isAllowed)) return { image, changed, text: `${target.name} ${kind}` };
  }
  return undefined;
}

function sortOf(name: string, paths: readonly string[], image: DiskImage): string {
  if (paths.length > 1) return 'several files';
  return name.endsWith('.log') ? 'segment' : (image.get(name)?.kind ?? '');
}
