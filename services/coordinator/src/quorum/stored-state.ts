import type { Logger } from '@naru/observability';
import type { NodeId, RaftOptions } from '@naru/raft';
import type { Runtime } from '@naru/runtime';
import { isDamage } from './errors.ts';
import { NodeDirectory } from './node-directory.ts';
import { RaftStorage } from './raft-storage.ts';
import { SnapshotStore } from './snapshot-store.ts';
import type { StateMachine } from './state-machine.ts';

export interface StoredStateOptions {
  readonly nodeId: NodeId;
  readonly clusterId: string;
  readonly dataDirectory: string;
  readonly members: readonly { readonly id: NodeId }[];
}

/** The state that a coordinator has read from its disk, and the components that write to the disk. */
export interface StoredState {
  readonly directory: NodeDirectory;
  readonly storage: RaftStorage;
  readonly snapshots: SnapshotStore;
  readonly stored: NonNullable<RaftOptions['stored']>;
}

/**
 * Reads the data directory and restores `machine`. If the files are damaged and other coordinators have a copy, the
 * files are moved aside and the node starts with an empty log, which the leader fills (row 70). A single coordinator
 * with damaged files fails to start and changes nothing.
 */
export async function openStoredState(
  runtime: Runtime,
  { nodeId, clusterId, dataDirectory, members }: StoredStateOptions,
  machine: StateMachine,
  logger: Logger,
): Promise<StoredState> {
  const bootstrapVoters = members.map(({ id }) => id);
  const directory = new NodeDirectory(runtime.disk, dataDirectory, { nodeId, clusterId, bootstrapVoters });
  try {
    await directory.claim();
    return await readState(runtime, directory, dataDirectory, machine);
  } catch (error) {
    const hasOtherCopies = members.some(({ id }) => id !== nodeId);
    if (!isDamage(error) || !hasOtherCopies) throw error;
    const quarantine = await directory.quarantine();
    logger.error(
      { reason: error.message, quarantine },
      'the files of this coordinator are damaged and were moved aside; it copies the state of the others',
    );
    return readState(runtime, directory, dataDirectory, machine);
  }
}

/** Fails with `corrupt` if the files are damaged. */
export async function readState(
  runtime: Runtime,
  directory: NodeDirectory,
  path: string,
  machine: StateMachine,
): Promise<StoredState> {
  const { store: snapshots, newest } = await SnapshotStore.open(runtime, `${path}/snapshots`);
  const store = await runtime.stores.open(`${path}/raft`);
  try {
    const mustExist = directory.state === 'joined';
    const { storage, recovered } = await RaftStorage.open(store, newest?.meta, { mustExist });
    if (newest) machine.restore(newest.state, newest.meta.index);
    return { directory, storage, snapshots, stored: { ...recovered, ...(newest ? { snapshot: newest.meta } : {}) } };
  } catch (error) {
    await store.close();
    throw error;
  }
}
