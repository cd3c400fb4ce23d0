import type { Logger } from '@naru/observability';
import type { shareState } from '@naru/rpc';
import type { Runtime } from '@naru/runtime';
import type { LogManager } from '../../log/log-manager.ts';
import type { LogName } from '../../log/log-manager-options.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import type { RemovalPermit } from '../../log/removal-permit.ts';
import { type LogStart, logStartOf } from '../../metadata/log-start.ts';
import { type MetadataImage, type PartitionImage, topicById } from '../../metadata/metadata-image.ts';
import type { Member, PartitionState } from '../../metadata/partition-state.ts';
import type { IsrWriter } from '../../metadata/partition-state-writer.ts';
import { mayRecordDeletion } from '../core/removal-rules.ts';
import { writeState } from '../isr-change.ts';
import type { PeerChannels } from '../peer-channels.ts';
import type { SavedLogs } from '../tiering/saved-logs.ts';
import type { CleanupWitnesses } from './cleanup-witnesses.ts';

export interface GateOptions {
  readonly brokerId: number;
  readonly runtime: Pick<Runtime, 'disk' | 'clock' | 'timers' | 'random'>;
  readonly image: () => MetadataImage;
  readonly self: () => Member | undefined;
  /** The high watermark of an assigned replica. */
  readonly highWatermarkOf: (log: PartitionLog) => number | undefined;
  readonly logs: LogManager;
  readonly isrWriter: IsrWriter;
  readonly peers: Pick<PeerChannels, 'call'>;
  readonly witnesses: CleanupWitnesses;
  readonly saved: SavedLogs;
  /** The topic whose leaders coordinate the groups. */
  readonly offsetsTopic: string;
  /** Serves `ListJobHolds` on this broker. Undefined until its group coordinator exists. */
  readonly listJobHolds: (
    request: shareState.ListJobHoldsRequest,
  ) => Promise<shareState.ListJobHoldsResponse> | undefined;
  readonly logger: Logger;
  /** Called when the refused truncations or the damaged logs have changed. */
  readonly onRefusalsChanged: () => void;
  readonly onDamageChanged: () => void;
}

export interface WithheldRemoval {
  readonly reason: string;
  /** Called after the next change of the metadata, which may contain the evidence. */
  readonly retry?: () => void;
}

/** What the parts of the gate share: the evidence in the metadata, and the account of their decisions. */
export class GateContext {
  readonly options: GateOptions;
  /** For the removals that are logged in another way, or that find no records. */
  readonly permit = {} as RemovalPermit;
  readonly withheld = new Map<PartitionLog, WithheldRemoval>();
  readonly held = new Map<PartitionLog, readonly shareState.JobHold[]>();

  constructor(options: GateOptions) {
    this.options = options;
  }

  partitionOf({ topicId, partition }: LogName): PartitionImage | undefined {
    return topicById(this.options.image(), topicId)?.partitions[partition];
  }

  recordedStart(log: LogName): LogStart {
    return logStartOf(this.partitionOf(log)?.state);
  }

  mayChangeState(log: LogName): boolean {
    const [state, self] = [this.partitionOf(log)?.state, this.options.self()];
    return state !== undefined && self !== undefined && mayRecordDeletion(state, self);
  }

  /** Tries once to record a removal in the current partition state, if this replica may do so. */
  async changeState(log: LogName, change: (before: PartitionState) => PartitionState): Promise<boolean> {
    const { topic, topicId, partition } = log;
    const { state: before, stateVersion: expectedVersion = -1 } = this.partitionOf(log) ?? {};
    const self = this.options.self();
    if (before === undefined || self === undefined || !mayRecordDeletion(before, self)) return false;
    const write = { topic, topicId, partition, state: change(before), expectedVersion, self, added: [] };
    return (await writeState(this.options.isrWriter, write, this.options.logger)).kind === 'committed';
  }

  /** Logs a removal, and returns the permit that it needs. */
  announce({ topic, partition }: LogName, from: number, to: number, reason: string): RemovalPermit {
    this.options.logger.info({ topic, partition, from, to, reason }, 'removing records');
    return this.permit;
  }
}
