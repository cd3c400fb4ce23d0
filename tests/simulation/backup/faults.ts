import type { BucketFaults } from '@naru/runtime/simulated';
import { bounce, pause } from '../swarm/fault-actions.ts';
import { pick } from '../swarm/parameters.ts';
import { type Action, brokerHosts, running, type Scene } from '../swarm/scene.ts';
import type { BackupKind } from '../swarm/schedule.ts';
import { storeUrl } from './parameters.ts';
import { replaceObjects, wrongStoreUrl } from './watched-store.ts';

/** A request that hangs makes a run a minute longer, so that is rare. */
function outageOf({ random }: Scene): BucketFaults {
  if (random.chance(0.1)) return { outage: 'hang' };
  return pick<BucketFaults>([{ outage: 'refuse' }, { readOnly: true }, { missing: true }], random);
}

function disturb({ world, after, durationMs, report }: Scene, faults: BucketFaults, hosts = brokerHosts(world)): true {
  const { faultsOf } = world.sim.bucket(storeUrl);
  for (const host of hosts) faultsOf.set(host, faults);
  after(durationMs, () => {
    for (const host of hosts) if (faultsOf.get(host) === faults) faultsOf.delete(host);
  });
  report(`${hosts} ${JSON.stringify(faults)}`);
  return true;
}

export const backupFaults: Readonly<Record<BackupKind, Action>> = {
  'store-outage': (scene) => disturb(scene, outageOf(scene)),
  'store-outage-of-broker': (scene) => disturb(scene, outageOf(scene), [pick(brokerHosts(scene.world), scene.random)]),
  'slow-store': (scene) => disturb(scene, { latencyMs: 20 + scene.random.nextInt(400) }),
  'late-store-writes': (scene) =>
    disturb(scene, { lostResponseRate: 0.05, lateWriteRate: 0.1, lateByMs: scene.random.nextInt(6_000) }),
  // Only one host may be faulty. It sees an empty store, or a copy that looks right at first.
  'wrong-store': ({ world, backup, atlas, random, after, durationMs, report }) => {
    const hosts = world.nodesBeside(atlas.host);
    const isCopy = random.chance(0.7);
    replaceObjects(world.sim.bucket(wrongStoreUrl).objects, isCopy ? world.sim.bucket(storeUrl).objects : []);
    for (const host of hosts) backup?.misdirected.add(host);
    after(2 * durationMs, () => backup?.misdirected.clear());
    report(`${hosts} ${isCopy ? 'a copy' : 'empty'}`);
    return true;
  },
  // The runner or another broker restarts or freezes during one step of the next round.
  'interrupt-round': (scene) => {
    const { world, backup, random, after } = scene;
    const step = pick(['begin', 'begin', 'upload', 'commit', 'expiry'] as const, random);
    const delayMs = random.nextFloat() * 6 * world.parameters.networkDelay.meanMs;
    backup?.atNext(step, (brokerId) =>
      after(delayMs, () => {
        const victim = random.chance(0.7) ? `b${brokerId}` : pick(brokerHosts(world), random);
        if (pick([bounce, pause], random)(scene, running(world, [victim]))) scene.happened();
      }),
    );
    return false;
  },
  'lose-objects': ({ backup, random, report }) => {
    backup?.checker.loseAtNextPoint(random);
    report('');
    return true;
  },
  'request-point': ({ backup, report }) => {
    void backup?.operator.requestPoint();
    report('');
    return true;
  },
};
