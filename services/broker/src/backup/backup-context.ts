import type { Logger } from '@naru/observability';
import type { Runtime } from '@naru/runtime';
import type { BackupStore } from '../backup-core/backup-store.ts';
import type { Owner } from '../backup-core/ownership.ts';
import type { BackupState } from '../metadata/backup-state.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import type { PeerChannels } from '../replication/peer-channels.ts';
import type { BackupZnode } from './backup-znode.ts';
import type { PointCache } from './point-cache.ts';
import type { Spool } from './spool.ts';

/** What all parts of the backup share on one broker. */
export interface BackupContext {
  readonly brokerId: number;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly publisher: MetadataPublisher;
  /** Also reaches this broker. */
  readonly peers: Pick<PeerChannels, 'call'>;
  readonly znode: BackupZnode;
  readonly storeOf: (state: Pick<BackupState, 'url' | 'id'>) => BackupStore;
  readonly newSpool: (user: 'round' | 'move') => Spool;
  readonly memory: { checkRoomForRound(): void };
  readonly points: PointCache;
  readonly spreadMsMax: () => number;
  /** Aborts when the broker stops. */
  readonly signal: AbortSignal;
}

/** Asks the coordinators, because the image does not show a recovery of the metadata. Throws `CoordinatorError`. */
export async function thisCluster({ publisher, znode }: BackupContext): Promise<Owner> {
  return { clusterId: publisher.image.clusterId ?? '', generation: await znode.generation() };
}

/** The text of a failure for the operator. It is short enough for `/backup`. */
export function problemOf(error: unknown): string {
  return (error instanceof Error ? error.message : String(error)).slice(0, 1_000);
}

export function partitionProblem({ topic, partition }: { topic: string; partition: number }, cause: string): string {
  return problemOf(`partition ${topic}-${partition} is not saved: ${cause}`);
}

/** The topic that a `partitionProblem` names, which not every user may see. */
export function topicOfProblem(problem: string): string | undefined {
  return /^partition (\S+)-\d+ is not saved/.exec(problem)?.[1];
}
