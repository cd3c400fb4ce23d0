import type { Client, Producer } from '@naru/client';
import { sleep } from '@naru/runtime';
import { pick } from './parameters.ts';
import type { RunLog } from './run-log.ts';
import { brokerHosts, coordinatorLeader } from './scene.ts';
import type { LastingKind } from './schedule.ts';
import { require } from './violation.ts';
import { probesTopic, type World } from './world.ts';

/** The longest time for which a single fault may stop the writes to a partition. */
const resumeMsMax = 10_000;
const probeEveryMs = 250;

/**
 * Checks that writes resume while a fault persists. The random faults cannot show this, because they overlap and most
 * of them end within seconds. This fault is therefore injected alone, after the cluster has recovered from the others.
 * Returns false if the run has no suitable victim.
 */
export async function checkLastingFault(
  world: World,
  client: Client,
  kind: LastingKind,
  log: RunLog,
): Promise<boolean> {
  const { sim, brokerIds, parameters } = world;
  const assignments = brokerIds.map((_, first) => [...brokerIds, ...brokerIds].slice(first, first + 3));
  const configs = { 'min.insync.replicas': 2 };
  await sim.complete(
    client
      .admin()
      .createTopics([{ name: probesTopic, assignments, configs }])
      .orThrow(),
  );
  const producer = client.producer({ 'linger.ms': 0, 'request.timeout.ms': 2_000, 'retry.backoff.max.ms': 250 });
  const probeAll = (untilMs: number): Promise<unknown> =>
    sim.complete(Promise.all(brokerIds.map((_, partition) => probe(world, producer, partition, untilMs))));
  await probeAll(sim.nowMs);
  await sim.runUntil(() => brokerIds.every((_, index) => world.control.stateOf(probesTopic, index)?.isr.length === 3));
  const victim = inject(world, kind);
  if (victim === undefined) return false;
  log.write('FAULT', `${kind} ${victim}, until the end`);
  const [startMs, endingsCount] = [sim.nowMs, world.endings.length];
  // Writes may continue until a session expires or a follower is dropped, so the probes must outlast both.
  const lagMs = Number(parameters.brokerSettings['replica.lag.time.max.ms']);
  await probeAll(sim.nowMs + 1.5 * Math.max(world.sessionTimeoutMs, lagMs) + 1_000);
  // Leaders whose sessions have expired continue while nothing else changes, but they could not be replaced.
  const isRegistered = (id: number): boolean => `b${id}` === victim || world.control.isRegistered(id);
  await sim.runUntil(() => brokerIds.every(isRegistered), Math.max(0, startMs + resumeMsMax - sim.nowMs));
  require(world.endings.length === endingsCount, 'crash', () => `during ${kind}: ${world.endings.at(-1)}`);
  return true;
}

function inject(world: World, kind: LastingKind): string | undefined {
  const random = world.sim.random.fork('lasting fault');
  const brokers = brokerHosts(world);
  if (kind === 'lasting-full-disk') {
    const victim = pick(brokers, random);
    world.node(victim).disk.fillUpAfter(0);
    return victim;
  }
  const [victim] = kind === 'lasting-cut-of-leader' ? [pick(brokers, random)] : coordinatorLeader(world);
  // With a coordinator down, a cut of another one would be a second fault.
  if (victim === undefined || (victim.startsWith('c') && world.coordinators.size < world.coordinatorIds.length)) {
    return undefined;
  }
  for (const host of brokers) if (host !== victim) world.sim.network.cut(host, victim, { oneWay: true });
  return victim;
}

/** Sends one record after the other, the last of them after `untilMs`. Each must be acknowledged in time. */
async function probe(world: World, producer: Producer, partition: number, untilMs: number): Promise<void> {
  const { sim, control } = world;
  const { timers } = world.node('admin').runtime;
  for (;;) {
    const isLast = sim.nowMs >= untilMs;
    const deadline = timers.after(resumeMsMax, () =>
      require(false, 'liveness', () => {
        const state = JSON.stringify(control.stateOf(probesTopic, partition));
        return `${probesTopic}-${partition} has acknowledged nothing for ${resumeMsMax} ms: ${state}`;
      }),
    );
    await producer.send({ topic: probesTopic, partition, value: 'probe' });
    deadline.cancel();
    if (isLast) return;
    await sleep(timers, probeEveryMs);
  }
}
