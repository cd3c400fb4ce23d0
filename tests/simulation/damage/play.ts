import { createHash } from 'node:crypto';
import type { DiskImage } from '@naru/runtime/simulated';
import { RunLog } from '../swarm/run-log.ts';
import { Violation } from '../swarm/violation.ts';
import {
  argumentsOf,
  type Case,
  type CaseReport,
  dataDirectories,
  epochFaults,
  orders,
  type Situation,
  volumeFaults,
} from './cases.ts';
import { type Backups, changedPaths, type DamageKind, damaged, targetsOn, withUncheckedEpoch } from './file-damage.ts';
import { electPreferred, leadQuorum, victimId, writeLastChanges, writePast } from './history.ts';
import { type HostPast, hostCaseOf, hostCasePaths, playHostFault, prepareHosts } from './host-faults.ts';
import type { Ledger } from './ledger.ts';
import { brokerHosts, coordinatorHosts, hosts, Machines, type SavedDisks } from './machines.ts';
import { fewestSteps, MixedDamage, stepsOf } from './mixed-damage.ts';
import { createQueue, workAndCrash } from './queue.ts';
import { playRollback, prepareRollbacks, type Rollbacks } from './rollback.ts';
import { scheduleSome } from './schedules.ts';
import { playStoreCase, storeCases } from './store-cases.ts';
import { prepareStore, type StorePast } from './store-history.ts';
import { checkEarlyReads, checkNothingIsGone, verify } from './verify.ts';
import { Writes } from './writes.ts';

/** A cluster at the moment of its outage, before the damage. */
interface Outage {
  readonly saved: SavedDisks;
  readonly ledger: Ledger;
  readonly backups: Backups;
}

interface Past {
  readonly saved: SavedDisks;
  readonly ledger: Ledger;
  readonly oldest: ReadonlyMap<string, DiskImage>;
}

/** Time for an election, after all nodes that take part in it have registered or started. */
const electionMs = { broker: 1_000, coordinator: 2_500 } as const;
const uncaught = ['unhandledRejection', 'uncaughtException'] as const;

/**
 * Lists and runs cases. The initial workload and each outage are simulated once, and cases start from copies of the
 * disks.
 */
export class DamageCases {
  readonly #pasts = new Map<number, Promise<Past>>();
  readonly #outages = new Map<string, Promise<Outage>>();
  readonly #rollbacks = new Map<string, Promise<Rollbacks>>();
  readonly #hostPasts = new Map<string, Promise<HostPast>>();
  #storePast: Promise<StorePast> | undefined;

  /** Skips and counts the combinations that change nothing or produce the same disk as an earlier combination. */
  async list(situation: Situation, mixedPaths: readonly string[] = []): Promise<{ cases: Case[]; skipped: Case[] }> {
    if (situation.role === 'store') return { cases: storeCases(situation, await this.#theStore()), skipped: [] };
    if (situation.role === 'host') return this.#listRollbacks(situation);
    const { saved, backups } = await this.#outage(situation);
    const image = saved.disks.get(victimOf(situation)) as DiskImage;
    const seen = new Set([fingerprint(image, image)]);
    const [cases, skipped]: [Case[], Case[]] = [[], []];
    for (const target of targetsOn(image)) {
      for (const damage of target.kinds) {
        const result = fingerprint(image, damaged(image, target, damage, backups));
        for (const order of orders)
          (seen.has(result) ? skipped : cases).push({ ...situation, order, damage, path: target.name });
        seen.add(result);
      }
    }
    for (const path of mixedPaths)
      for (const order of orders) cases.push({ ...situation, order, damage: 'mixed', path });
    for (const path of situation.directories === 2 ? dataDirectories : []) {
      cases.push(...volumeFaults.flatMap((damage) => orders.map((order) => ({ ...situation, order, damage, path }))));
    }
    for (const path of [...image.keys()].filter((each) => each.endsWith('.log'))) {
      cases.push({ ...situation, order: 'first', damage: 'unreadable', path });
      for (const damage of epochFaults) for (const order of orders) cases.push({ ...situation, order, damage, path });
    }
    return { cases, skipped };
  }

  async #listRollbacks(situation: Situation): Promise<{ cases: Case[]; skipped: Case[] }> {
    const { saved, targets } = await this.#rollbacksOf(situation);
    const seen = new Set([fingerprint(new Map(), new Map())]);
    const [cases, skipped]: [Case[], Case[]] = [
      ['ahead', 'behind'].map((path) => ({ ...situation, order: 'last', damage: 'clock', path })),
      [],
    ];
    for (const path of situation.directories === 2 ? [] : hostCasePaths)
      cases.push({ ...situation, order: 'first', damage: 'whole-host', path });
    for (const [path, disks] of targets) {
      const changed = disks();
      const result = [...changed].map(([host, image]) => fingerprint(saved.disks.get(host) as DiskImage, image)).join();
      // Brokers wait for the coordinators, so the order matters only to a damaged coordinator.
      for (const order of changed.has('c1') ? orders : (['last'] as const))
        (seen.has(result) ? skipped : cases).push({ ...situation, order, damage: 'older', path });
      seen.add(result);
    }
    return { cases, skipped };
  }

  #rollbacksOf(situation: Situation): Promise<Rollbacks> {
    const rollbacks = this.#rollbacks.get(seedOf(situation)) ?? prepareRollbacks(situation);
    this.#rollbacks.set(seedOf(situation), rollbacks);
    return rollbacks;
  }

  async play(chosen: Case, runLog = new RunLog()): Promise<CaseReport> {
    if (chosen.damage === 'whole-host') return this.#playHostFault(chosen, runLog);
    if (chosen.role === 'store') {
      const past = await this.#theStore();
      const machines = new Machines(argumentsOf(chosen), runLog, past.saved);
      return report(chosen, machines, () => playStoreCase(machines, past, chosen));
    }
    if (chosen.role === 'host') {
      const rollbacks = await this.#rollbacksOf(chosen);
      const machines = new Machines(argumentsOf(chosen), runLog, rollbacks.saved);
      return report(chosen, machines, async () => {
        await playRollback(machines, rollbacks, chosen);
        await verify(machines, structuredClone(rollbacks.ledger), chosen.role);
      });
    }
    const [past, prepared] = [await this.#thePast(chosen), await this.#outage(chosen)];
    // Nodes that stay up cannot be copied, so their outage is simulated again from the same seed.
    const isAlone = chosen.outage === 'alone';
    const machines = new Machines(
      isAlone ? seedOf(chosen) : argumentsOf(chosen.damage === 'mixed' ? { ...chosen, path: '' } : chosen),
      runLog,
      (isAlone ? past : prepared).saved,
    );
    return report(chosen, machines, async () => {
      const outage = isAlone ? await runIntoOutage(machines, past, chosen) : prepared;
      const ledger = structuredClone(outage.ledger);
      const mixed = chosen.damage === 'mixed' ? new MixedDamage(machines, victimOf(chosen), chosen.path) : undefined;
      if (mixed === undefined) damageVictim(machines, chosen, outage.backups);
      else mixed.apply(outage.backups);
      await bringBack(machines, ledger, chosen).catch((error: unknown) => {
        checkNothingIsGone(machines, ledger);
        throw error;
      });
      await mixed?.settle();
      await verify(machines, ledger, chosen.role);
    });
  }

  /** Like `play`, but reports failed mixed damage with the fewest steps that fail in the same way. */
  async playAndShrink(chosen: Case): Promise<CaseReport> {
    let smallest = await this.play(chosen);
    const kind = smallest.failure?.kind;
    if (kind === undefined || chosen.damage !== 'mixed') return smallest;
    const image = (await this.#outage(chosen)).saved.disks.get(victimOf(chosen)) as DiskImage;
    await fewestSteps(stepsOf(image, chosen.path), async (steps) => {
      const smaller = await this.play({ ...chosen, path: steps.join('+') });
      if (smaller.failure?.kind === kind) smallest = smaller;
      return smallest === smaller;
    });
    return smallest;
  }

  async #playHostFault(chosen: Case, runLog: RunLog): Promise<CaseReport> {
    const hostCase = hostCaseOf(chosen.path);
    const key = `${hostCase.layout} ${chosen.outage}`;
    const preparing = this.#hostPasts.get(key) ?? prepareHosts(hostCase.layout, chosen.outage);
    this.#hostPasts.set(key, preparing);
    const past = await preparing;
    const machines = new Machines(argumentsOf(chosen), runLog, past.saved);
    return report(chosen, machines, () => playHostFault(machines, past, hostCase));
  }

  #theStore(): Promise<StorePast> {
    this.#storePast ??= prepareStore();
    return this.#storePast;
  }

  #thePast({ directories = 1 }: Situation): Promise<Past> {
    const past =
      this.#pasts.get(directories) ??
      (async () => {
        const machines = new Machines('past', new RunLog(), { disks: new Map(), elapsedMs: 0, directories });
        const ledger: Ledger = { partitions: [], topics: new Map(), groupOffsets: new Map(), producerId: -1 };
        const oldest = await writePast(machines, ledger);
        await machines.stopAll();
        return { saved: machines.save(), ledger, oldest };
      })();
    this.#pasts.set(directories, past);
    return past;
  }

  #outage(situation: Situation): Promise<Outage> {
    const seed = seedOf(situation);
    const outage =
      this.#outages.get(seed) ??
      this.#thePast(situation).then((past) =>
        runIntoOutage(new Machines(seed, new RunLog(), past.saved), past, situation),
      );
    this.#outages.set(seed, outage);
    return outage;
  }
}

async function report(chosen: Case, machines: Machines, play: () => Promise<void>): Promise<CaseReport> {
  const startedAt = process.cpuUsage();
  const unhandled = (error: unknown): void => {
    if (!machines.sim.hasGhost) machines.fail(error);
  };
  for (const event of uncaught) process.on(event, unhandled);
  let failure: CaseReport['failure'];
  try {
    await play();
  } catch (error) {
    failure =
      error instanceof Violation
        ? { kind: error.invariant, message: error.message }
        : { kind: 'crash', message: `crash: ${(error instanceof Error && error.stack) || error}` };
  } finally {
    for (const event of uncaught) process.off(event, unhandled);
  }
  const { user, system } = process.cpuUsage(startedAt);
  return { case: chosen, failure, events: machines.sim.eventCount, cpuMs: (user + system) / 1_000 };
}

function seedOf({ role, outage, directories = 1 }: Situation): string {
  return `${role} ${outage}${directories === 1 ? '' : ` ${directories}`}`;
}

/** The host of a node that has the victim's role. */
function hostOf({ role }: Situation, id: number): string {
  return `${role === 'broker' ? 'b' : 'c'}${id}`;
}

function victimOf(situation: Situation): string {
  return hostOf(situation, victimId);
}

function fingerprint(image: DiskImage, result: DiskImage): string {
  const hash = createHash('sha256');
  for (const path of changedPaths(image, result)) {
    const entry = result.get(path);
    hash.update(`\n${path} ${entry?.kind} `).update(entry !== undefined && 'bytes' in entry ? entry.bytes : '');
  }
  return hash.digest('hex');
}

async function runIntoOutage(machines: Machines, past: Past, situation: Situation): Promise<Outage> {
  const { role, outage } = situation;
  const victim = victimOf(situation);
  const ledger = structuredClone(past.ledger);
  machines.start(hosts);
  await electPreferred(machines);
  if (role === 'coordinator') await leadQuorum(machines);
  let older = past.saved;
  if (outage === 'working') {
    ledger.queue = await createQueue(machines);
    await workAndCrash(machines, ledger.queue, 'naru');
    ledger.scheduled = await scheduleSome(machines);
    older = machines.save();
  }
  if (outage === 'lagging' || outage === 'powerless' || outage === 'working') {
    machines.kill([hostOf(situation, 3)]);
    if (role === 'broker') await machines.until('broker 3 has left the ISR', () => machines.areInSync([1, 2]));
  }
  if (outage === 'aside') await setAside(machines, ledger);
  await writeLastChanges(machines, ledger);
  if (outage === 'aside') await machines.until('broker 3 is in no ISR', () => machines.areInSync([1, 2]));
  if (ledger.queue !== undefined) await workAndCrash(machines, ledger.queue, 'kafka');
  if (ledger.scheduled !== undefined) await scheduleSome(machines, ledger.scheduled);
  if (outage === 'stopped') await machines.stopAll();
  else machines.kill(outage === 'alone' ? [victim] : hosts);
  if (outage === 'powerless') for (const host of hosts) machines.node(host).losePower({ unsynced: 'lost' });
  const backups = { older: older.disks.get(victim) as DiskImage, oldest: past.oldest.get(victim) as DiskImage };
  return { saved: machines.save(), ledger, backups };
}

async function setAside(machines: Machines, ledger: Ledger): Promise<void> {
  const { disk } = machines.node('b3');
  disk.times = { ...disk.times, sync: { minMs: 300, meanMs: 300 } };
  for (let round = 0; round < 20 && !machines.areInSync([1, 2]); round++)
    await machines.complete('a slow write ends', new Writes(machines, ledger).send({ changed: `slow ${round}` }));
}

function damageVictim(machines: Machines, chosen: Case, backups: Backups): void {
  const { disk } = machines.node(victimOf(chosen));
  if (chosen.damage === 'swapped') disk.volume(dataDirectories[0]).swapWith(disk.volume(dataDirectories[1]));
  else if (chosen.damage === 'failed') disk.volume(chosen.path).fail();
  else if (chosen.damage === 'unreadable')
    disk.spoilSector(chosen.path, disk.contentOf(chosen.path).length >> 1, 'fails');
  else if (chosen.damage === 'unmounted') disk.volume(chosen.path).unmount();
  else if (chosen.damage === 'unchecked-epoch') disk.restore(withUncheckedEpoch(disk.image(), chosen.path));
  else if (chosen.damage === 'plausible-epoch') disk.restore(withUncheckedEpoch(disk.image(), chosen.path, 0));
  else {
    const image = disk.image();
    const target = targetsOn(image).find(({ name }) => name === chosen.path);
    if (target === undefined) throw new Error(`${victimOf(chosen)} has no ${chosen.path}`);
    const result = damaged(image, target, chosen.damage as DamageKind, backups);
    machines.runLog.write('CASE', `${chosen.damage}: ${changedPaths(image, result).join(' ')}`);
    disk.restore(result);
  }
}

/** Starts the nodes that are down in the order of the case. A producer writes as soon as the cluster allows it. */
async function bringBack(machines: Machines, ledger: Ledger, chosen: Case): Promise<void> {
  const { role, outage, order } = chosen;
  const victim = victimOf(chosen);
  if (order === 'last') {
    machines.start(hosts.filter((host) => host !== victim));
  } else if (outage === 'alone') {
    machines.start([victim]);
  } else {
    machines.start(role === 'broker' ? [victim, ...coordinatorHosts] : [victim]);
    if (role === 'broker') await letElect(machines, chosen, [victimId]);
    // Node 3 is the one that lags. Together with the victim it is a majority, and enough for min.insync.replicas.
    machines.start(role === 'broker' ? ['b3'] : ['c3', ...brokerHosts]);
  }
  const written = new Writes(machines, ledger, { retriesAllErrors: true }).send({ during: 'first' });
  if (order === 'first') {
    if (outage !== 'alone') await letElect(machines, chosen, [victimId, 3]);
    if (role === 'broker') await checkEarlyReads(machines, ledger);
  } else if (outage !== 'alone' && (role === 'coordinator' || outage !== 'killed')) {
    // Restarted coordinators wait for the third one. So do brokers, if only one of them is in the ISR or the ELR.
    await letElect(machines, chosen, [2, 3]);
  } else {
    await machines.complete('records are acknowledged without the victim', written);
  }
  machines.start(hosts);
  await machines.complete('records are acknowledged', written);
  if (chosen.damage !== 'failed' && chosen.damage !== 'unmounted') return;
  await machines.until('the victim runs without one directory', () => machines.brokers.has(victimId));
  machines.kill([victim]);
  machines.node(victim).disk.volume(chosen.path).heal();
  machines.start([victim]);
}

/** Waits until the sessions of all other brokers have expired, and then long enough for an election. */
async function letElect(machines: Machines, { role }: Situation, brokerIds: readonly number[]): Promise<void> {
  if (role === 'broker') {
    const isRegistered = (id: number): boolean => machines.brokers.get(id)?.self !== undefined;
    await machines.until('the returned brokers are registered', () => {
      return brokerIds.every(isRegistered) && machines.metadata?.brokers.size === brokerIds.length;
    });
  }
  await machines.sim.runFor(electionMs[role === 'broker' ? role : 'coordinator']);
}
