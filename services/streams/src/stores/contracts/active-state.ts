import { serdes } from '@naru/client';
import { memoryStorage } from '../engine/memory-storage.ts';
import type { TaskStorage } from '../engine/task-storage.ts';
import type { CurrentRecord, RestoredChange, StoreDefinition } from '../store-definition.ts';
import { TaskState } from '../task-state.ts';

export const text = { key: serdes.string(), value: serdes.string() };

/** For tests: one store in an active task, with its changelog in a list. */
export class ActiveState<Store> {
  readonly state: TaskState;
  readonly store: Store;
  readonly changelog: RestoredChange[] = [];
  record: CurrentRecord = { topic: 'in', partition: 0, offset: 0n, timestamp: 0, headers: [] };

  constructor(definition: StoreDefinition<string, Store>, storage: TaskStorage = memoryStorage()) {
    this.state = new TaskState({ stores: [{ definition, changelogTopic: 'changelog' }], storage, isCaching: true });
    this.state.attach({
      current: () => this.record,
      logChange: (_, { key, value, timestamp = 0 }) => this.changelog.push({ key, value, timestamp }),
      as: (record, call) => {
        this.record = record;
        call();
      },
    });
    this.store = this.state.store(definition.name) as Store;
  }

  commit(): void {
    this.state.flush();
    this.state.commit([]);
  }
}
