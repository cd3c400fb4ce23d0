// The store loses objects of each kind, and no operator helps unless they had the only copy of their records.
import { selectPoint, verifyPoint } from '@naru/broker';
import { keyLayouts, kindOf, type ObjectKind } from '@naru/broker/backup';
import { objectStoreOf } from '@naru/runtime';
import { storeUrl } from '../backup/parameters.ts';
import { storedKeysOf } from '../backup/stored-objects.ts';
import { require } from '../swarm/violation.ts';
import type { Case, Situation } from './cases.ts';
import { damagedBytes } from './file-damage.ts';
import type { Ledger } from './ledger.ts';
import { hosts, type Machines } from './machines.ts';
import { startAndWrite } from './store-disasters.ts';
import { expireEarlierPoints, operatorOf, savePoint, tiered } from './store-history.ts';
import { checkReads } from './verify.ts';

/** Whose objects they are. No point names the `unnamed` ones, so a case first adds one. */
export const lossesByKind: Readonly<Record<ObjectKind, 'backup' | 'round' | 'partition' | 'unnamed'>> = {
  marker: 'backup',
  point: 'round',
  manifest: 'partition',
  page: 'partition',
  data: 'partition',
  quarantine: 'unnamed',
  probe: 'unnamed',
};

const kinds = Object.keys(lossesByKind) as ObjectKind[];
const ages = ['newest', 'older', 'all'];
/** The search for lost objects needs at most this many rounds for the prepared store. */
const passRounds = 12;

/** A path has selections of the form `[tiered|untiered:]AGE:KIND`, separated by commas. */
export function lossCases(situation: Situation): Case[] {
  const single = kinds.flatMap((kind) => {
    const aged = ages.map((age) => `${age}:${kind}`);
    if (lossesByKind[kind] === 'partition') return aged.flatMap((each) => [`tiered:${each}`, `untiered:${each}`]);
    return lossesByKind[kind] === 'round' ? aged : `all:${kind}`;
  });
  const named = kinds.filter((kind) => lossesByKind[kind] !== 'unnamed');
  const pairs = named.flatMap((kind, index) => named.slice(index + 1).map((other) => [kind, other]));
  const combined = [...pairs, named.filter((kind) => kind !== 'data')].flatMap((some) =>
    ['newest', 'all'].map((age) => some.map((kind) => `${age}:${kind}`).join()),
  );
  return [...single, ...combined].flatMap((path) =>
    (['deleted', 'cut', 'older'] as const).map((damage): Case => ({ ...situation, order: 'last', damage, path })),
  );
}

export function isLoss({ path }: Case): boolean {
  return path.includes(':');
}

export async function playLoss(machines: Machines, ledger: Ledger, chosen: Case): Promise<void> {
  const bucket = machines.sim.bucket(storeUrl);
  if (chosen.outage !== 'stopped') await start(machines).then(() => checkReads(machines, ledger));
  const { victims, isPointHarmed, irreplaceable } = strike(machines, ledger, chosen);
  if (chosen.outage === 'killed') {
    machines.kill(hosts);
    bucket.faults = { readOnly: true };
  }
  await start(machines);
  const readable = ledger.partitions.filter(({ topic }) => irreplaceable.length === 0 || topic !== tiered.topic);
  await checkReads(machines, { ...ledger, partitions: readable });
  if (chosen.outage === 'killed' && isPointHarmed)
    await roundsUntil(machines, 'lasting damage is reported', () => conditionsOf(machines).includes('backup-damaged'));
  bucket.heal();
  await startAndWrite(machines, ledger);
  if (irreplaceable.length > 0) {
    const isReported = async (): Promise<boolean> =>
      conditionsOf(machines).includes('backup-damaged') || (await isRestorable(machines));
    await roundsUntil(machines, 'lost records are reported', isReported);
    // A tiered partition that has lost records together with their manifest waits for the operator.
    if (!chosen.path.includes('manifest')) await expireEarlierPoints(machines);
    for (const key of irreplaceable) bucket.objects.set(key, victims.get(key) as Buffer);
  }
  const isRepaired = async (): Promise<boolean> =>
    !conditionsOf(machines).includes('backup-damaged') && (await isRestorable(machines));
  await roundsUntil(machines, 'the backup is whole again', isRepaired);
  await savePoint(machines);
  await checkReads(machines, ledger);
}

async function start(machines: Machines): Promise<void> {
  machines.start(hosts);
  await machines.until('all replicas are in sync', () => machines.areInSync());
}

function strike({ sim }: Machines, ledger: Ledger, { path, damage }: Case) {
  const { objects } = sim.bucket(storeUrl);
  const keysOf = (kind: string): string[] => [...objects.keys()].filter((key) => kindOf(key) === kind).sort();
  const [id = '', , point = ''] = keysOf('point').at(-1)?.split('/') ?? [];
  const needed = new Set([`${id}/points/${point}`, ...storedKeysOf(objects, id, point)]);
  const isTiered = (key: string): boolean => key.includes(`/${ledger.topics.get(tiered.topic)?.id}-`);
  const victims = new Map<string, Buffer>();
  for (const selection of path.split(',')) {
    const [kind, age, topics] = selection.split(':').reverse() as [ObjectKind, string, string?];
    if (lossesByKind[kind] === 'unnamed') objects.set(`${id}/${keyLayouts[kind]}`, Buffer.from('content'));
    const keys = keysOf(kind).filter((key) => topics === undefined || isTiered(key) === (topics === 'tiered'));
    const [intact, countBefore] = [new Map(objects), victims.size];
    for (const folder of Map.groupBy(keys, (key) => key.replace(/[^/]+$/, '')).values()) {
      for (const key of folder.slice(age === 'newest' ? -1 : 0, age === 'older' ? -1 : undefined)) {
        const bytes = intact.get(key) as Buffer;
        victims.set(key, bytes);
        // An object never changes, so its outdated version is its predecessor.
        const older = intact.get(folder[folder.indexOf(key) - 1] ?? '') ?? Buffer.from('{"format":1}');
        if (damage === 'deleted') objects.delete(key);
        else objects.set(key, damage === 'cut' ? Buffer.from(damagedBytes(bytes, damage)) : older);
      }
    }
    require(victims.size > countBefore, 'the prepared store has no such object', () => selection);
  }
  const harmed = [...victims.keys()].filter((key) => needed.has(key));
  const irreplaceable = harmed.filter((key) => isTiered(key) && kindOf(key) === 'data');
  return { victims, isPointHarmed: harmed.length > 0, irreplaceable };
}

/** What the doctor shows. */
function conditionsOf({ brokers }: Machines): string[] {
  return [...brokers.values()].flatMap(({ conditions }) => conditions.map(({ name }) => name));
}

/** Whether `naru backup verify` succeeds with the committed point. */
function isRestorable(machines: Machines): Promise<boolean> {
  const committed = machines.metadata?.backup?.point ?? '';
  const verifying = selectPoint(objectStoreOf(machines.clientNode.runtime, storeUrl))
    .then(async (selected) => selected.name >= committed && (await verifyPoint(selected, 'records')).length === 0)
    .catch(() => false);
  return machines.complete('the latest point is verified', verifying);
}

async function roundsUntil(machines: Machines, goal: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  for (let count = 0; !(await holds()); count++) {
    require(count < passRounds, `never: ${goal}`, () => JSON.stringify(machines.metadata?.backup));
    const { requestedRound } = await machines.complete('a point is requested', operatorOf(machines).requestPoint());
    await machines.until('the round ends', () => (machines.metadata?.backup?.endedRound ?? 0) >= requestedRound);
    await machines.sim.runFor(1_000);
  }
}
