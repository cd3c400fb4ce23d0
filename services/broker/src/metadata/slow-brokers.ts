import { groupBy } from '@naru/runtime';
import type { BrokerImage } from './metadata-image.ts';
import { concerns, isFault, type SlowReport, slowStages } from './slow-reports.ts';

type Brokers = ReadonlyMap<number, BrokerImage>;

/** Bounds the probes of a broker in a large cluster. */
const neighboursMax = 8;

/** Two brokers cannot tell which of them is at fault. */
export function canCompare(brokers: Brokers): boolean {
  return brokers.size >= 3;
}

/** The brokers that probe this broker and that it probes: the nearest ones in the ring of broker ids. */
export function neighboursOf(brokers: Brokers, brokerId: number): readonly BrokerImage[] {
  const ring = [...brokers.values()].sort((a, b) => a.id - b.id);
  const own = ring.findIndex(({ id }) => id === brokerId);
  return ring.filter((_, index) => {
    const distance = Math.abs(index - own);
    return distance > 0 && Math.min(distance, ring.length - distance) <= neighboursMax / 2;
  });
}

type Reports = (brokers: Brokers) => readonly SlowReport[];

/** Brokers are an immutable part of the image, and all partitions ask the same about them. */
function cached(derive: Reports): Reports {
  const results = new WeakMap<Brokers, readonly SlowReport[]>();
  return (brokers) => {
    if (!results.has(brokers)) results.set(brokers, derive(brokers));
    return results.get(brokers) ?? [];
  };
}

/** All reports about registered incarnations, the worst first. */
function allReports(brokers: Brokers): readonly SlowReport[] {
  return [...brokers.values()]
    .flatMap(({ slowReports = [] }) => slowReports)
    .filter(({ brokerId, brokerEpoch }) => brokers.get(brokerId)?.epoch === brokerEpoch)
    .sort(worstFirst);
}

export const currentReports: Reports = cached((brokers) => allReports(brokers).filter(isFault));

/**
 * A broker is believed about its own disks. Its responses need the reports of half of its neighbours, and of at least
 * two, because a single observer may itself be at fault.
 */
export const agreedReports: Reports = cached((brokers) => {
  const reports = canCompare(brokers) ? allReports(brokers) : [];
  const neededCount = Math.max(2, Math.ceil(Math.min(brokers.size - 1, neighboursMax) / 2));
  const ofPeers = reports.filter(({ operation }) => operation === 'responses');
  const agreed = [...groupBy(ofPeers, ({ brokerId }) => brokerId).values()].flatMap((of) => of[neededCount - 1] ?? []);
  return [...agreed, ...reports.filter(({ operation }) => operation === 'syncs')].sort(worstFirst);
});

/** The reports on which the cluster acts, the worst first. */
export const confirmedReports: Reports = cached((brokers) => agreedReports(brokers).filter(isFault));

const none: ReadonlyMap<number, SlowReport> = new Map();

/**
 * The worst confirmed report about each broker, the worst broker first. One of several data directories counts only
 * if it holds the replica with this `replicaKey`.
 */
export function slowBrokers(brokers: Brokers, key = ''): ReadonlyMap<number, SlowReport> {
  const reports = confirmedReports(brokers);
  if (reports.length === 0) return none;
  const slow = new Map<number, SlowReport>();
  for (const report of reports) {
    if (!slow.has(report.brokerId) && concerns(report, key)) slow.set(report.brokerId, report);
  }
  return slow;
}

function worstFirst(a: SlowReport, b: SlowReport): number {
  return slowStages.indexOf(a.stage) - slowStages.indexOf(b.stage);
}
