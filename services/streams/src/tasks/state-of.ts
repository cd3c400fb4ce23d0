import type { TaskStorage } from '../stores/engine/task-storage.ts';
import type { StoreDefinition } from '../stores/store-definition.ts';
import { TaskState, type TaskStore } from '../stores/task-state.ts';
import type { TopologyNode } from '../topology/node.ts';
import type { Topology } from '../topology/topology.ts';

export interface StatePlace {
  readonly applicationId: string;
  readonly storage: TaskStorage;
  readonly isCaching: boolean;
}

/** Opens the stores that these nodes use. */
export function stateOf(topology: Topology, nodes: readonly TopologyNode[], place: StatePlace): TaskState {
  const { applicationId, storage, isCaching } = place;
  const names = new Set(nodes.flatMap((node) => (node.kind === 'processor' ? [...node.stores] : [])));
  const stores = Array.from(names, (name) => taskStoreOf(topology, name, applicationId));
  return new TaskState({ stores, storage, isCaching });
}

export function taskStoreOf(topology: Topology, name: string, applicationId: string): TaskStore {
  return {
    definition: topology.stores.get(name) as StoreDefinition,
    changelogTopic: topology.changelogOf(name, applicationId)?.topic ?? `${applicationId}-${name}-changelog`,
  };
}
