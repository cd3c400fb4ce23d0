import { decodeReplicaList, encodeReplicaList } from './replica-list.ts';
import type { ZnodeFields } from './znode-fields.ts';

/**
 * The worst stage comes first.
 * - `silent`: the operation does not complete at all.
 * - `slow`: it takes much longer than on other brokers.
 * - `recovering`: it has been normal again, but not for long enough.
 * - An excuse: it is slow, but the broker is not set aside.
 */
export const slowStages = ['silent', 'slow', 'recovering', 'load', 'burst', 'work'] as const;

export type SlowStage = (typeof slowStages)[number];
export type Excuse = Exclude<SlowStage, 'silent' | 'slow' | 'recovering'>;

export const isFault = ({ stage }: SlowReport): boolean => slowStages.indexOf(stage) < slowStages.indexOf('load');

/** A part of a registration. A broker reports the responses of other brokers, and the syncs of its own disks. */
export interface SlowReport {
  readonly brokerId: number;
  readonly brokerEpoch: number;
  readonly operation: 'responses' | 'syncs';
  readonly stage: SlowStage;
  /** How long the operation takes on the slow broker, and on its peers. */
  readonly ms: number;
  readonly peersMs: number;
  /** The broker responds to small probes only. */
  readonly dropsLargePackets?: boolean | undefined;
  /** The slowness began together with a load that may move with the leaders. */
  readonly hasNewLoad?: boolean | undefined;
  /** Set if the report concerns one of several data directories. The replicas are listed by `replicaKey`. */
  readonly directory?: { readonly path: string; readonly replicas: ReadonlySet<string> } | undefined;
}

/** Whether a report applies to the replica with this `replicaKey` on the slow broker. */
export function concerns({ directory }: SlowReport, key: string): boolean {
  return directory?.replicas.has(key) ?? true;
}

export function encodeSlowReports(reports: readonly SlowReport[] | undefined): unknown {
  if (reports === undefined || reports.length === 0) return undefined;
  return reports.map(({ brokerId, brokerEpoch, operation, stage, ms, peersMs, directory, ...flags }) => ({
    broker: brokerId,
    epoch: brokerEpoch,
    operation,
    stage,
    ms: Math.ceil(ms),
    peers_ms: Math.ceil(peersMs),
    new_load: flags.hasNewLoad || undefined,
    directory: directory?.path,
    drops_large_packets: flags.dropsLargePackets,
    replicas: directory && encodeReplicaList(directory.replicas),
  }));
}

const pathLengthMax = 32_768;

/** Reads the field `slow` of a registration. A report that only a later release understands has no effect. */
export function decodeSlowReports(registration: ZnodeFields): readonly SlowReport[] {
  return registration.objects('slow').flatMap((fields) => {
    const operation = fields.text('operation');
    const stage = slowStages.find((each) => each === fields.text('stage'));
    if (stage === undefined || (operation !== 'responses' && operation !== 'syncs')) return [];
    const long = (name: string): number => fields.integer(name, 0, Number.MAX_SAFE_INTEGER);
    return {
      brokerId: fields.integer('broker'),
      brokerEpoch: long('epoch'),
      operation,
      stage,
      ms: long('ms'),
      peersMs: long('peers_ms'),
      ...(fields.flag('drops_large_packets') && { dropsLargePackets: true }),
      ...(fields.flag('new_load') && { hasNewLoad: true }),
      ...(fields.has('directory') && {
        directory: {
          path: fields.text('directory', pathLengthMax),
          replicas: new Set(decodeReplicaList(fields.object('replicas'))),
        },
      }),
    };
  });
}
