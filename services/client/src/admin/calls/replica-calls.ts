import type { TopicPartition } from '../../topic-partition.ts';
import type { AdminCallOptions } from '../admin-options.ts';
import { partsOf } from '../admin-parts.ts';
import { applies, reads } from '../declared-call.ts';
import type {
  DeletedRecords,
  LogDirDescription,
  RecordsToDelete,
  ReplicaBatches,
  ReplicaLogDir,
  ReplicaLogDirResult,
  ReplicaRead,
} from '../log-results.ts';
import type { Outcomes, OutcomesWithErrors } from '../outcomes.ts';
import type {
  ElectionType,
  OngoingReassignment,
  PartitionOutcome,
  PartitionReassignmentTarget,
} from '../placement-results.ts';

/** The calls of `Admin` for the placement of replicas and for their logs. */
export abstract class ReplicaCalls {
  /**
   * Elects leaders. `preferred` elects the first replica of a partition. `unclean` elects any live replica of a
   * partition without a leader, which may lose acknowledged records. Without `partitions`, the call applies to all
   * partitions, and partitions that need no election have no outcome.
   */
  electLeaders(
    type: ElectionType,
    partitions?: readonly TopicPartition[],
    options: AdminCallOptions = {},
  ): OutcomesWithErrors<PartitionOutcome> {
    const { calls, placementAdmin } = partsOf(this);
    return calls.each(applies('electLeaders'), options, (limit) => placementAdmin.elect(type, partitions, limit));
  }

  /**
   * Starts or cancels the reassignment of partitions to other brokers. Resolves when the reassignments have started.
   * `listPartitionReassignments` shows the reassignments that are still in progress.
   */
  alterPartitionReassignments(
    targets: readonly PartitionReassignmentTarget[],
    options: AdminCallOptions & {
      /** Default: true. If false, a target with a different number of replicas is rejected. */
      readonly allowReplicationFactorChange?: boolean | undefined;
    } = {},
  ): Outcomes<PartitionOutcome> {
    const { calls, placementAdmin } = partsOf(this);
    return calls.each(applies('alterPartitionReassignments', 'allowReplicationFactorChange'), options, (limit) =>
      placementAdmin.reassign(targets, options, limit),
    );
  }

  /** Lists the reassignments in progress for `partitions`, or for all partitions. */
  listPartitionReassignments(
    partitions?: readonly TopicPartition[],
    options: AdminCallOptions = {},
  ): Promise<OngoingReassignment[]> {
    const { calls, placementAdmin } = partsOf(this);
    return calls.run(reads('listPartitionReassignments'), options, (limit) => placementAdmin.list(partitions, limit));
  }

  /**
   * Deletes all records below an offset, up to the high watermark (KIP-107). Resolves when every live replica has
   * deleted them, with outcomes in the order of the targets.
   */
  deleteRecords(targets: readonly RecordsToDelete[], options: AdminCallOptions = {}): Outcomes<DeletedRecords> {
    const { calls, logAdmin } = partsOf(this);
    return calls.each(applies('deleteRecords'), options, (limit) => logAdmin.deleteRecords(targets, limit));
  }

  /** Describes the log directories of brokers, by broker id. Without `brokerIds`, describes all live brokers. */
  describeLogDirs(
    brokerIds?: readonly number[],
    options: AdminCallOptions = {},
  ): Promise<ReadonlyMap<number, readonly LogDirDescription[]>> {
    const { calls, logAdmin } = partsOf(this);
    return calls.run(reads('describeLogDirs'), options, (limit) => logAdmin.describeDirs(brokerIds, limit));
  }

  /**
   * Starts moving replicas to other log directories of their brokers (KIP-113), with outcomes in the order of the
   * replicas. `describeLogDirs` lists each copy with `isFuture` until it is complete.
   */
  alterReplicaLogDirs(
    replicas: readonly ReplicaLogDir[],
    options: AdminCallOptions = {},
  ): Outcomes<ReplicaLogDirResult> {
    const { calls, logAdmin } = partsOf(this);
    return calls.each(applies('alterReplicaLogDirs'), options, (limit) => logAdmin.alterDirs(replicas, limit));
  }

  /**
   * Reads committed batches from the disk of one replica, which may be a follower, so that replicas can be compared.
   * Requires the Read permission on the topic and the Describe permission on the cluster.
   */
  readReplica(read: ReplicaRead, options: AdminCallOptions = {}): Promise<ReplicaBatches> {
    const { calls, logAdmin } = partsOf(this);
    return calls.run(reads('readReplica'), options, (limit) => logAdmin.readReplica(read, limit));
  }
}
