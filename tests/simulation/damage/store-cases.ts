import { selectPoint, verifyPoint } from '@naru/broker';
import { objectStoreOf } from '@naru/runtime';
import { installPoint } from '../backup/operator.ts';
import { storeUrl } from '../backup/parameters.ts';
import { require } from '../swarm/violation.ts';
import { type Case, orders, type Situation } from './cases.ts';
import { damagedBytes } from './file-damage.ts';
import type { Ledger } from './ledger.ts';
import { hosts, type Machines } from './machines.ts';
import { resume, startAndWrite, startFromCoordinator1, storeDisasters } from './store-disasters.ts';
import { expireEarlierPoints, operatorOf, type StorePast, tiered } from './store-history.ts';
import { isLoss, lossCases, playLoss } from './store-losses.ts';
import { verify } from './verify.ts';

const objectDamages = [
  'deleted',
  'emptied',
  'cut',
  'flipped-start',
  'flipped-middle',
  'flipped-end',
  'foreign',
] as const;
/** After this time, the operator puts back the earlier version of a damaged object. */
const putBackMs = 5_000;

/** With the order `first`, a restore is the first to meet a damaged object. With `last`, the running cluster is. */
export function storeCases(situation: Situation, { keys }: StorePast): Case[] {
  if (situation.outage !== 'stopped') return lossCases(situation);
  return [
    ...lossCases(situation),
    ...Object.keys(storeDisasters).map((path): Case => ({ ...situation, order: 'last', damage: 'disaster', path })),
    ...[...keys.keys()].flatMap((path) =>
      objectDamages.flatMap((damage) => orders.map((order) => ({ ...situation, order, damage, path }))),
    ),
  ];
}

/** Every case ends with the loss of all disks, and a restore that must bring back everything that was acknowledged. */
export async function playStoreCase(machines: Machines, past: StorePast, chosen: Case): Promise<void> {
  const ledger = structuredClone(past.ledger);
  if (chosen.order === 'first') await restoreDamaged(machines, past, chosen);
  else {
    if (chosen.damage === 'disaster') await storeDisasters[chosen.path]?.(machines, ledger, past);
    else if (isLoss(chosen)) await playLoss(machines, ledger, chosen);
    else await continueDamaged(machines, ledger, past, chosen);
    await expireEarlierPoints(machines);
    loseAllDisks(machines);
    await machines.complete('a point is installed', install(machines));
    await startFromCoordinator1(machines);
  }
  // The restore has aborted the open transaction.
  for (const partition of ledger.partitions) partition.openFrom = undefined;
  await verify(machines, ledger, 'coordinator');
}

/** Row 105: the damage is reported, no record is skipped, and the restore continues when the object is back. */
async function restoreDamaged(machines: Machines, past: StorePast, chosen: Case): Promise<void> {
  const store = objectStoreOf(machines.clientNode.runtime, storeUrl);
  const { round } = (await machines.complete('the points are listed', selectPoint(store))).point;
  const putBack = damageObject(machines, past, chosen);
  const verifying = selectPoint(store, { round }).then((selected) => verifyPoint(selected, 'records'));
  const problems = await machines.complete('the point is verified', verifying.catch(messageOfRefusal));
  // Only the name of the marker matters to a restore.
  require(problems.length > 0 || chosen.path === 'marker', 'damage is not reported', () => chosen.path);
  loseAllDisks(machines);
  if (await machines.complete('a point is installed or refused', install(machines, round).catch(messageOfRefusal))) {
    putBack();
    await machines.complete('a point is installed', install(machines, round));
  }
  machines.expectedExit = /the restore has failed: .*the backup object/;
  await startFromCoordinator1(machines);
  machines.sim.at(putBackMs, () => {
    putBack();
    machines.start(hosts);
  });
}

/** `resume` saves again what the brokers still have. What only the store had must survive until it is put back. */
async function continueDamaged(machines: Machines, ledger: Ledger, past: StorePast, chosen: Case): Promise<void> {
  const putBack = damageObject(machines, past, chosen);
  await startAndWrite(machines, ledger);
  await machines.complete('a point is requested', operatorOf(machines).requestPoint());
  await machines.sim.runFor(500);
  const isIrreplaceable = chosen.path.startsWith(tiered.topic) && chosen.path.endsWith('/data');
  if (isIrreplaceable) machines.sim.at(putBackMs, putBack);
  await resume(machines);
  if (isIrreplaceable) await machines.sim.runFor(putBackMs);
}

/** Returns a function that undoes the damage. */
function damageObject({ sim }: Machines, { keys }: StorePast, { path, damage }: Case): () => void {
  const { objects } = sim.bucket(storeUrl);
  const key = keys.get(path) ?? '';
  const intact = objects.get(key);
  const kind = objectDamages.find((each) => each === damage);
  if (intact === undefined || kind === undefined) throw new Error(`there is no case ${damage} ${path}`);
  if (kind === 'deleted') objects.delete(key);
  else if (kind === 'foreign') {
    const others = [...objects].filter(([other]) => other !== key);
    const similar = others.findLast(([other]) => other.split('.')[1] === key.split('.')[1]);
    objects.set(key, similar?.[1] as Buffer);
  } else objects.set(key, Buffer.from(damagedBytes(intact, kind)));
  return () => void objects.set(key, intact);
}

function loseAllDisks(machines: Machines): void {
  machines.kill(hosts);
  for (const host of hosts) machines.node(host).disk.restore(new Map());
  machines.restartClient();
}

async function install(machines: Machines, round?: number): Promise<undefined> {
  try {
    await installPoint(machines.node('c1').restart(), machines.coordinatorConfig(1), round);
  } finally {
    machines.node('c1').losePower();
  }
}

function messageOfRefusal(error: Error): string {
  if (error.name !== 'RestoreError' && error.name !== 'BackupObjectError') throw error;
  return error.message;
}
