import { ConnectError } from '../api/errors.ts';
import type { Properties } from '../api/plugin.ts';
import type { Restart, TaskSet } from '../storage/config-state.ts';
import { isFailing, statusKeys, taskId, topicEntry } from '../storage/status-state.ts';
import type { RunningTask, TaskStatus } from '../worker/worker.ts';
import type { Assignment } from './assignor.ts';
import type { HerderParts } from './parts.ts';
import type { StatusWriter } from './status-writer.ts';

interface Slot {
  readonly connector: string;
  readonly task: number;
  readonly set: TaskSet;
  readonly stop: AbortController;
  running?: RunningTask;
  status?: TaskStatus;
}

/** The tasks of this worker. A task keeps its slot until it has stopped, so it never runs twice. */
export class LocalTasks {
  readonly #parts: HerderParts;
  readonly #writer: StatusWriter;
  readonly #slots = new Map<string, Slot>();

  constructor(parts: HerderParts, writer: StatusWriter) {
    this.#parts = parts;
    this.#writer = writer;
    parts.status.onTopicReset = (connector) => {
      for (const slot of this.#slots.values()) if (slot.connector === connector) slot.running?.resetTopics();
    };
  }

  get statuses(): (TaskStatus | undefined)[] {
    return [...this.#slots.values()].map(({ status }) => status);
  }

  get isStopping(): boolean {
    return [...this.#slots.values()].some(({ stop }) => stop.signal.aborted);
  }

  /** Starts, pauses and stops tasks to match the assignment and the config topic. */
  reconcile(assignment: Assignment | undefined): void {
    const { config, settings } = this.#parts;
    const assigned = new Set(assignment?.tasks);
    for (const [id, { connector, set, stop, running }] of this.#slots) {
      if (!assigned.has(id) || config.tasksOf(connector) !== set) stop.abort();
      else running?.setPaused(config.targetOf(connector) !== 'STARTED');
    }
    for (const [connector, properties] of config.connectors) {
      const set = config.tasksOf(connector);
      if (assignment === undefined || set.version >= assignment.configOffset) continue;
      if (settings['exactly.once.source.support'] === 'enabled' && !config.isFenced(connector)) continue;
      // The tasks that a Java worker has stored may lack settings. The leader replaces them.
      if (set.configs[0]?.['task.class'] !== properties['task.class']) continue;
      for (const task of set.configs.keys()) {
        const id = taskId(connector, task);
        if (!assigned.has(id) || this.#slots.has(id)) continue;
        this.#run(id, { connector, task, set, stop: new AbortController() }).catch(this.#parts.fail);
      }
    }
  }

  /** Stops the tasks, which `reconcile` then starts again. */
  restart({ connector, includeTasks, onlyFailed, task }: Restart): void {
    for (const slot of this.#slots.values()) {
      const isMeant = slot.connector === connector && (includeTasks || slot.task === task);
      if (isMeant && (!onlyFailed || isFailing(slot.status))) slot.stop.abort();
    }
  }

  async #run(id: string, slot: Slot): Promise<void> {
    const { changes, group, logger } = this.#parts;
    const { connector, task, stop } = slot;
    const key = statusKeys.task(id);
    const stopped = new Promise((resolve) => stop.signal.addEventListener('abort', resolve));
    this.#slots.set(id, slot);
    // If this worker disappears, the leader learns from this status that the task may still be running.
    this.#writer.report(key, { state: 'UNASSIGNED', starting: true });
    await changes.until(() => this.#writer.isWritten(key), stop.signal).catch(() => {});
    if (!stop.signal.aborted) {
      logger.info({ connector, task }, 'starting the task');
      slot.running = this.#start(key, slot);
      await stopped;
      await slot.running.stop();
      logger.info({ connector, task }, 'stopped the task');
    }
    if (!group.isLost()) this.#writer.report(key, { state: 'UNASSIGNED' });
    this.#writer.release(key);
    this.#slots.delete(id);
    changes.notify();
  }

  #start(key: string, slot: Slot): RunningTask {
    const { worker, config, configLog, status, group, settings, runtime } = this.#parts;
    const { connector, task, set, stop } = slot;
    const isOutdated = async (): Promise<boolean> => {
      await configLog.catchUp();
      return config.tasksOf(connector) !== set;
    };
    return worker.startTask({
      connector,
      task,
      taskCount: set.configs.length,
      config: set.configs[task] as Properties,
      isPaused: config.targetOf(connector) !== 'STARTED',
      onStatus: (reported) => {
        slot.status = reported;
        if (!stop.signal.aborted && !group.isLost()) this.#writer.report(key, reported);
      },
      onTopic: (topic) => {
        if (!settings['topic.tracking.enable'] || status.topics.get(connector)?.has(topic)) return;
        this.#writer.write([topicEntry(connector, task, topic, runtime.clock.wallMs())]);
      },
      confirm: async () => {
        if ((await isOutdated()) || group.isLost()) throw new ConnectError('the task has been replaced');
      },
      tenure: { session: () => group.session(), isOutdated },
    });
  }
}
