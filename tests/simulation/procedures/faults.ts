import { sleep } from '@naru/runtime';
import type { DiskImage } from '@naru/runtime/simulated';
import { changedPaths } from '../damage/file-damage.ts';
import { dataDirectories, pick } from '../swarm/parameters.ts';
import { type Action, brokerHosts, coordinatorHosts, oneOf, running, type Scene } from '../swarm/scene.ts';
import type { ProcedureKind } from '../swarm/schedule.ts';
import { idOf } from '../swarm/world.ts';
import { replaceMachine, takeAway } from './machines.ts';

const emptyDisk: DiskImage = new Map();

/** The procedures of the manual. Those that lose data apply to the one host of the run that may be faulty. */
export const procedureFaults: Readonly<Record<ProcedureKind, Action>> = {
  'replace-broker': (scene) => replaceVictim(scene, () => emptyDisk),
  'copy-broker': (scene) => replaceVictim(scene, (current) => current),
  'restore-broker': (scene) => replaceVictim(scene, () => olderDisk(scene, scene.atlas.host)),
  // The drained broker hangs instead of stopping. When it returns, the operator keeps it.
  'abandon-broker': (scene) => {
    const { world, random, resizing, durationMs, report } = scene;
    const [host] = oneOf(running(world, brokerHosts(world)), random);
    if (host === undefined || !resizing.isIdle) return false;
    resizing.removeBroker(idOf(host), Number.POSITIVE_INFINITY, (isAbandoned) => {
      world.setListed(host, false);
      const letReturn = takeAway(scene, world.node(host), pick(['frozen', 'cut off'] as const, random));
      world.sim.at(world.sessionTimeoutMs + durationMs, () => {
        if (isAbandoned()) world.setListed(host, true);
        letReturn();
      });
      scene.happened();
      return true;
    });
    report(host);
    return false;
  },
  // In half of the cases, the operator mounts the old disk again later.
  'replace-disk': (scene) => {
    const { world, random, atlas, after, durationMs, report } = scene;
    if (!mayLoseDisk(scene)) return false;
    const old = world.node(atlas.host).disk.image();
    const [directory] = oneOf(directoriesOn(old), random);
    if (directory === undefined) return false;
    mount(scene, directory, emptyDisk);
    if (random.chance(0.5)) after(durationMs, () => mayLoseDisk(scene) && mount(scene, directory, old));
    report(`${atlas.host} ${directory}`);
    return true;
  },
  // After a clean shutdown, the operator exchanges the mount points or moves whole partition directories.
  'move-files': ({ world, random, atlas, happened, report }) => {
    const [host] = oneOf(running(world, brokerHosts(world)), random);
    if (host === undefined || !world.brokers.has(idOf(host))) return false;
    const node = world.node(host);
    void world.stop(host).then(() => {
      const image = node.disk.image();
      const isClean = directoriesOn(image).filter((path) => image.has(`${path}/.kafka_cleanshutdown`)).length === 2;
      if (isClean && !node.alive && !atlas.isUnmounted) {
        const logs = [...image.keys()].filter((path) => /^\/data2?\/topic-\d-\d$/.test(path));
        // An older disk of the victim may return to its path, which must not make it a copy of the other directory.
        const isExchange = host !== atlas.host && random.chance(0.3);
        const moved = isExchange ? dataDirectories : logs.filter(() => random.chance(0.5));
        node.disk.restore(new Map([...image].map(([path, entry]) => [isIn(path, moved) ? across(path) : path, entry])));
        report(`${host} ${moved.join(' ')}`);
        happened();
      }
      world.start(node.name);
    });
    return false;
  },
  // Like `damage-coordinator`, this applies to c1.
  'reinstall-coordinator': (scene) => {
    const { world, random, members } = scene;
    if (!members.mayForget('c1')) return false;
    world.forgetful.add('c1');
    const diskOf = (current: DiskImage): DiskImage => pick([emptyDisk, current, olderDisk(scene, 'c1')], random);
    return replaceMachine(scene, 'c1', coordinatorHosts(world), diskOf);
  },
  // The coordinator hangs, is replaced by one with a new id, and returns after its removal.
  'abandon-coordinator': (scene) => {
    const { world, random, members, durationMs, report } = scene;
    const [host] = oneOf(running(world, coordinatorHosts(world).slice(1)), random);
    if (host === undefined) return false;
    let letReturn = (): void => {};
    const isReplaced = members.replace(idOf(host), () => {
      letReturn();
      return sleep(world.node('admin').runtime.timers, durationMs);
    });
    if (!isReplaced) return false;
    letReturn = takeAway(scene, world.node(host), pick(['frozen', 'cut off'] as const, random));
    report(host);
    return true;
  },
};

function mayLoseDisk({ world, atlas }: Scene): boolean {
  return world.brokerIds.includes(atlas.victim) && atlas.mayDamage(world, '/');
}

function replaceVictim(scene: Scene, diskOf: (current: DiskImage) => DiskImage): boolean {
  return mayLoseDisk(scene) && replaceMachine(scene, scene.atlas.host, brokerHosts(scene.world), diskOf);
}

function olderDisk({ atlas, random }: Scene, host: string): DiskImage {
  return atlas.backupsOf(host)[pick(['older', 'oldest'] as const, random)];
}

/** Restarts the victim with the content that `from` has in this data directory. */
function mount({ world, atlas }: Scene, directory: string, from: DiskImage): void {
  const { disk } = world.node(atlas.host);
  world.kill(atlas.host);
  const before = disk.image();
  const others = [...before].filter(([path]) => !isIn(path, [directory]));
  const image = new Map([...others, ...[...from].filter(([path]) => isIn(path, [directory]))]);
  disk.restore(image);
  for (const path of changedPaths(before, image)) atlas.damaged.add(path);
  world.start(atlas.host);
}

function directoriesOn(image: DiskImage): readonly string[] {
  return dataDirectories.filter((path) => image.has(path));
}

function isIn(path: string, directories: readonly string[]): boolean {
  return directories.some((directory) => `${path}/`.startsWith(`${directory}/`));
}

/** The same path in the other data directory. */
function across(path: string): string {
  return path.replace(/^\/data2?/, (directory) => (directory === '/data' ? '/data2' : '/data'));
}
