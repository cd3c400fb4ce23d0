import { bounce } from '../swarm/fault-actions.ts';
import { pick } from '../swarm/parameters.ts';
import { type Action, running, type Scene } from '../swarm/scene.ts';
import type { QueueKind } from '../swarm/schedule.ts';
import type { QueueWorker } from './workers.ts';

function ofWorker(strike: (worker: QueueWorker, scene: Scene) => void): Action {
  return (scene) => {
    const workers = scene.queue?.workers.filter(({ node }) => node.alive && !node.paused) ?? [];
    if (workers.length === 0) return false;
    const worker = pick(workers, scene.random);
    strike(worker, scene);
    scene.report(worker.node.name);
    return true;
  };
}

/** Loses the response to a write of share state, or delays the write until its leader has been replaced. */
function interruptWrite(scene: Scene, leader: string): void {
  const { world, random, queue, report } = scene;
  const { network } = world.sim;
  const coordinator = queue?.coordinatorHost() ?? leader;
  const how = pick(['bounce', 'disconnect', 'depose'], random);
  if (how === 'bounce') bounce(scene, running(world, [pick([leader, coordinator], random)]));
  else report(`${leader} (${how})`);
  if (how === 'disconnect') for (const id of world.brokerIds) network.resetConnections(leader, `b${id}`);
  // The deposed leader reaches the group's coordinator before it learns of its successor.
  const expiryMs = world.sessionTimeoutMs;
  for (const host of how === 'depose' ? world.serverHosts.filter((other) => other !== leader) : [])
    network.clog(leader, host, expiryMs + (host === coordinator ? 1_500 : 2_000));
  scene.happened();
}

export const queueFaults: Readonly<Record<QueueKind, Action>> = {
  'crash-worker': ofWorker((worker, { durationMs }) => worker.crash(durationMs)),
  'pause-worker': ofWorker((worker, { durationMs }) => worker.pause(2 * durationMs)),
  'close-worker': ofWorker((worker, { random }) => worker.close(pick([0, 100, 5_000], random))),
  // The acknowledgements arrive when other workers may hold the locks.
  'delay-acknowledgements': ofWorker((worker, { world, durationMs, after }) => {
    const delayMs = (world.parameters.queue?.lockMs ?? 0) + 100 + durationMs / 4;
    const clog = (): void => {
      for (const id of world.brokerIds) world.sim.network.clog(worker.node.name, `b${id}`, delayMs, { oneWay: true });
    };
    worker.atNextJob.push(() => after(0, clog));
  }),
  'interrupt-share-write': (scene) => {
    const { networkDelay, diskSyncDelay } = scene.world.parameters;
    const delayMs = scene.random.nextFloat() * (4 * networkDelay.meanMs + diskSyncDelay.meanMs);
    scene.queue?.checker.ambushes.push((id) => scene.after(delayMs, () => interruptWrite(scene, `b${id}`)));
    return false;
  },
  'reset-queue': ({ queue, random, report }) => {
    const text = queue?.reset(random);
    if (text !== undefined) report(text);
    return text !== undefined;
  },
};
