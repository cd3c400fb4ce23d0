import { memoryStorage } from '../stores/engine/memory-storage.ts';
import type { TaskState } from '../stores/task-state.ts';
import { stateOf } from '../tasks/state-of.ts';
import type { TopologyNode } from '../topology/node.ts';
import type { ThreadContext } from './thread-context.ts';

/** Opens the stores of these nodes in the state directory. A task without stores gets no files. */
export function openState(
  { topology, settings: { applicationId }, directory, logger }: ThreadContext,
  taskId: string,
  nodes: readonly TopologyNode[],
  isCaching: boolean,
): TaskState {
  const hasStores = nodes.some((node) => node.kind === 'processor' && node.stores.size > 0);
  const storage = hasStores ? directory.openTask(taskId) : memoryStorage();
  if (storage.discarded !== undefined) logger.warn({ taskId }, storage.discarded);
  try {
    return stateOf(topology, nodes, { applicationId, storage, isCaching });
  } catch (error) {
    storage.close();
    throw error;
  }
}
