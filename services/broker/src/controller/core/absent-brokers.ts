import type { WriteOperation } from '@naru/coordinator-client';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { type BrokerAbsence, encodeAbsence } from '../../metadata/znode-codecs.ts';
import { paths } from '../../metadata/znode-paths.ts';
import { type ControllerGuard, controllerCheck } from './planner.ts';
import { forgetDrained } from './rebalance-changes.ts';
import { type Refusal, refuse } from './refusal.ts';

/**
 * A broker that has been absent for longer than this is assigned no replicas of new partitions until it registers
 * again, because an operator may have forgotten to unregister it. The broker keeps its existing replicas.
 */
export const absenceMsMax = 7 * 24 * 3_600_000;

/**
 * The previously registered brokers that are offline and expected to return, most recently departed first. A broker
 * without an absence record is treated as having just left.
 */
export function absentBrokers({ brokers, directories, absences }: MetadataImage, nowMs: number): readonly number[] {
  const away = [...directories.keys()].flatMap((brokerId) => {
    if (brokers.has(brokerId)) return [];
    const { sinceMs, unregistered } = absences.get(brokerId) ?? { sinceMs: nowMs, unregistered: false };
    return unregistered || nowMs - sinceMs > absenceMsMax ? [] : [{ brokerId, sinceMs }];
  });
  return away.sort((a, b) => b.sinceMs - a.sinceMs || a.brokerId - b.brokerId).map(({ brokerId }) => brokerId);
}

/** The writes that update the records of absent brokers (`/brokers/away/ID`). Empty if the records are current. */
export function planAbsences(
  { brokers, directories, absences }: MetadataImage,
  nowMs: number,
  guard: ControllerGuard,
): readonly (readonly WriteOperation[])[] {
  const operations: WriteOperation[] = [];
  for (const brokerId of directories.keys()) {
    if (brokers.has(brokerId) || absences.has(brokerId)) continue;
    operations.push(absenceWrite(brokerId, undefined, { sinceMs: nowMs, unregistered: false }));
  }
  for (const brokerId of absences.keys()) {
    if (brokers.has(brokerId)) operations.push({ kind: 'delete', path: paths.brokerAway(brokerId) });
  }
  return operations.length === 0 ? [] : [[controllerCheck(guard), ...operations]];
}

/** Marks a broker as unregistered: it is assigned no replicas until it registers again. */
export function planUnregistration(
  image: MetadataImage,
  brokerId: number,
  nowMs: number,
  guard: ControllerGuard,
): { readonly ok: true; readonly multis: readonly (readonly WriteOperation[])[] } | Refusal {
  const { brokers, directories, absences } = image;
  if (brokers.has(brokerId)) {
    const running = `Broker ${brokerId} is running; stop it before you unregister it.`;
    return refuse('INVALID_REQUEST', `${running}${drainAdvice(image, brokerId)}`);
  }
  const absence = absences.get(brokerId);
  if (!directories.has(brokerId)) {
    return refuse('BROKER_ID_NOT_REGISTERED', `No broker ${brokerId} has ever been in this cluster.`);
  }
  const forgotten = forgetDrained(image, brokerId);
  if (absence?.unregistered && forgotten.length === 0) return { ok: true, multis: [] };
  const write = absenceWrite(brokerId, absence, { sinceMs: absence?.sinceMs ?? nowMs, unregistered: true });
  return { ok: true, multis: [[controllerCheck(guard), write, ...forgotten]] };
}

const namesShownMax = 20;

function drainAdvice({ topics }: MetadataImage, brokerId: number): string {
  const names = [...topics.values()].flatMap(({ name, partitions }) =>
    partitions.flatMap(({ replicas }, index) => (replicas.includes(brokerId) ? `${name}-${index}` : [])),
  );
  if (names.length === 0) return '';
  const more = names.length > namesShownMax ? ` and ${names.length - namesShownMax} more partitions` : '';
  const shown = `${names.slice(0, namesShownMax).join(', ')}${more}`;
  return ` It still has replicas of ${shown}; move them first with 'naru drain ${brokerId}'.`;
}

function absenceWrite(brokerId: number, before: BrokerAbsence | undefined, after: BrokerAbsence): WriteOperation {
  const path = paths.brokerAway(brokerId);
  const data = encodeAbsence(after);
  return before === undefined ? { kind: 'create', path, data } : { kind: 'set-data', path, data };
}
