import { decodeReplicaList, encodeReplicaList } from './replica-list.ts';
import type { ZnodeFields } from './znode-fields.ts';

/**
 * The stages of a fault, in the order in which a broker reports them.
 * - `suspected`: the fault has begun. The controller changes nothing but does not rely on this disk or link. A fault on
 *   all brokers therefore moves no leadership, even if they report it at different times.
 * - `failed`: the fault has persisted, and the controller acts on it.
 * - `recovering`: the fault appears to have ended. The broker stays excluded until the recovery has also persisted.
 */
const faultStages = ['suspected', 'failed', 'recovering'] as const;

export type FaultStage = (typeof faultStages)[number];

/** The faults that prevent a registered broker from replicating (row 73). They are part of its registration. */
export interface Impairments {
  /** The disk is full, or a sync does not complete. */
  readonly disk: FaultStage | undefined;
  /** The same faults of single data directories, with their replicas by `replicaKey`. */
  readonly directories?: readonly { readonly stage: FaultStage; readonly replicas: ReadonlySet<string> }[];
  /** The brokers from which this broker receives no response, by broker id. */
  readonly links: ReadonlyMap<number, FaultStage>;
}

/** Selects the stages in which a fault counts for a decision. */
export type StageTest = (stage: FaultStage | undefined) => boolean;

export const isReported: StageTest = (stage) => stage !== undefined;
export const isFailed: StageTest = (stage) => stage === 'failed';
export const isFailedOrRecovering: StageTest = (stage) => stage === 'failed' || stage === 'recovering';

/** The stage that matters most to the controller. */
export function worstStage(stages: readonly (FaultStage | undefined)[]): FaultStage | undefined {
  return (['failed', 'recovering', 'suspected'] as const).find((stage) => stages.includes(stage));
}

/** The impairments of a broker as they affect one of its replicas. */
export function impairmentsOfReplica(impairments: Impairments | undefined, key: string): Impairments | undefined {
  if (impairments?.directories === undefined) return impairments;
  const stages = impairments.directories.filter(({ replicas }) => replicas.has(key)).map(({ stage }) => stage);
  return { disk: worstStage([impairments.disk, ...stages]), links: impairments.links };
}

/** Whether these impairments prevent a broker from writing or fetching the records that `leaderId` appends. */
export function cannotFollow(impairments: Impairments | undefined, leaderId: number, counts: StageTest): boolean {
  return impairments !== undefined && (counts(impairments.disk) || counts(impairments.links.get(leaderId)));
}

export function encodeImpairments(impairments: Impairments | undefined): unknown {
  if (impairments === undefined) return undefined;
  return {
    disk: impairments.disk,
    directories: impairments.directories?.map(({ stage, replicas }) => ({
      stage,
      replicas: encodeReplicaList(replicas),
    })),
    links: [...impairments.links].map(([broker, stage]) => ({ broker, stage })),
  };
}

/** Reads the field `impairments` of a registration. */
export function decodeImpairments(registration: ZnodeFields): Impairments | undefined {
  if (!registration.has('impairments')) return undefined;
  const fields = registration.object('impairments');
  return {
    disk: fields.has('disk') ? stageOf(fields.text('disk')) : undefined,
    ...(fields.has('directories') && {
      directories: fields.objects('directories').map((each) => ({
        stage: stageOf(each.text('stage')),
        replicas: new Set(decodeReplicaList(each.object('replicas'))),
      })),
    }),
    links: new Map(fields.objects('links').map((link) => [link.integer('broker'), stageOf(link.text('stage'))])),
  };
}

/** A stage that a later release has added must not make the registration unreadable, or cause an election. */
function stageOf(text: string): FaultStage {
  return faultStages.find((stage) => stage === text) ?? 'suspected';
}
