import { type Entry, isObject, type LogState } from './state-log.ts';

/** A value of the status topic. `since`, `starting` and `standstill` are additions to Kafka Connect's format. */
export interface Status {
  readonly state: string;
  readonly trace: string | null;
  readonly worker_id: string;
  readonly generation: number;
  readonly version?: string;
  /** The time of the first of the consecutive failures. */
  readonly since?: string | undefined;
  /** The worker is about to run the task, although the state is still `UNASSIGNED`. */
  readonly starting?: boolean | undefined;
  readonly standstill?: { readonly problem: string; readonly since: string } | undefined;
}

/** Identifies a task in assignments and in keys. */
export function taskId(connector: string, task: number): string {
  return `${connector}-${task}`;
}

export const statusKeys = {
  connector: (name: string): string => `status-connector-${name}`,
  task: (id: string): string => `status-task-${id}`,
  topic: (connector: string, topic: string): string => `status-topic-${topic}:connector-${connector}`,
};

export function topicEntry(connector: string, task: number, name: string, discoverTimestamp: number): Entry {
  return [statusKeys.topic(connector, name), { topic: { name, connector, task, discoverTimestamp } }];
}

export function isFailing(status: { readonly state: string } | undefined): boolean {
  return status?.state === 'FAILED' || status?.state === 'RESTARTING';
}

/** The contents of the status topic. */
export class StatusState implements LogState {
  /** Of connectors and tasks, by key. */
  readonly statuses = new Map<string, Status>();
  /** The topics that each connector has used. */
  readonly topics = new Map<string, Set<string>>();
  onTopicReset = (_connector: string): void => {};

  /** Returns the entries that make all workers forget the topics of a connector. */
  topicReset(connector: string): Entry[] {
    return [...(this.topics.get(connector) ?? [])].map((topic) => [statusKeys.topic(connector, topic), null]);
  }

  apply(key: string, value: unknown): void {
    const [, topic, connector] = /^status-topic-([^:]+):connector-(.+)$/s.exec(key) ?? [];
    if (topic !== undefined && connector !== undefined) this.#setTopic(connector, topic, value !== null);
    else if (!/^status-(connector|task)-/.test(key)) throw new TypeError('the key is unknown');
    else if (value === null) this.statuses.delete(key);
    else if (isObject(value) && typeof value.state === 'string' && typeof value.worker_id === 'string') {
      this.statuses.set(key, value as unknown as Status);
    } else throw new TypeError('the value is not a status');
  }

  #setTopic(connector: string, topic: string, isUsed: boolean): void {
    const topics = this.topics.get(connector) ?? new Set<string>();
    if (isUsed) this.topics.set(connector, topics.add(topic));
    else if (topics.delete(topic)) this.onTopicReset(connector);
    if (topics.size === 0) this.topics.delete(connector);
  }
}
