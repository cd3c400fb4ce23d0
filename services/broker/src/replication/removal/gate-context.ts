import type { Logger } from '@naru/observability';
import type { Runtime } from '@naru/runtime';
import type { LogManager } from '../../log/log-manager.ts';
import type { LogName } from '../../log/log-manager-options.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import type { RemovalPermit } from '../../log/removal-permit.ts';
import { brokersWithout } from '../../metadata/features.ts';
import { type MetadataImage, type PartitionImage, topicById } from '../../metadata/metadata-image.ts';
import type { Member } from '../../metadata/partition-state.ts';
import type { IsrWriter } from '../../metadata/partition-state-writer.ts';
import type { PeerChannels } from '../peer-channels.ts';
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

  constructor(options: GateOptions) {
    this.options = options;
  }

  partitionOf({ topicId, partition }: LogName): PartitionImage | undefined {
    return topicById(this.options.image(), topicId)?.partitions[partition];
  }

  /** Earlier releases delete records and remove replicas without recording it. */
  get areRemovalsRecorded(): boolean {
    return brokersWithout(this.options.image().brokers, 'recorded_removals').length === 0;
  }

  /** The recorded deletion. It has no limit while a broker deletes without recording it. */
  deletedBelow(log: LogName): number | undefined {
    return this.areRemovalsRecorded ? this.partitionOf(log)?.state?.deletedBelow : Number.POSITIVE_INFINITY;
  }

  /** Logs a removal, and returns the permit that it needs. */
  announce({ topic, partition }: LogName, from: number, to: number, reason: string): RemovalPermit {
    this.options.logger.info({ topic, partition, from, to, reason }, 'removing records');
    return this.permit;
  }
}
