import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import type { ClientLogger } from '@naru/client';
import type { Timer, Timers } from '@naru/runtime';
import { StateDirectoryError } from '../stores/engine/errors.ts';
import { StateDirectory } from '../stores/engine/state-directory.ts';
import type { Settings } from './settings.ts';

/** Locks the state directory of this instance. `processId` is used unless the directory already has a process id. */
export function lockStateDirectory(settings: Settings, processId: string, logger: ClientLogger): StateDirectory {
  const { applicationId, stateDir, client, instanceId = 'instance' } = settings;
  const lock = (path?: string): StateDirectory => StateDirectory.lock({ path, applicationId, processId });
  // A simulated runtime must not use the real disk.
  if (stateDir === false || (stateDir === undefined && client.runtime !== undefined)) return lock();
  if (stateDir !== undefined) {
    const directory = lock(stateDir);
    if (!directory.isPersistent)
      logger.warn({ stateDir }, 'keeping stores in memory: this version of Node has no node:sqlite');
    return directory;
  }
  // Several instances may run on one machine without a setting, so each uses the first unlocked directory.
  const folder = join(tmpdir(), `naru-streams-${process.getuid?.() ?? 0}`, applicationId);
  for (let number = 1; ; number++) {
    try {
      return lock(join(folder, `${instanceId.replace(/[^\w-]/g, '_')}-${number}`));
    } catch (err) {
      if (err instanceof StateDirectoryError && err.problem === 'in-use') continue;
      logger.warn({ err }, "keeping stores in memory: set 'stateDir'");
      return lock();
    }
  }
}

export interface Cleanup {
  readonly directory: StateDirectory;
  readonly delayMs: number;
  readonly timers: Timers;
  readonly logger: ClientLogger;
  /** Returns undefined during a rebalance. */
  readonly assignedTasks: () => readonly string[] | undefined;
}

/** Deletes the files of tasks that were assigned to other instances at two consecutive checks. */
export function startCleanup({ directory, delayMs, timers, logger, assignedTasks }: Cleanup): Timer {
  let unused: readonly string[] = [];
  const later = (): Timer => timers.after(Math.min(Math.max(delayMs, 100), 2 ** 31 - 1), check);
  const check = (): void => {
    const [assigned, before] = [assignedTasks(), unused];
    try {
      unused = assigned === undefined ? [] : directory.taskIds().filter((id) => !assigned.includes(id));
      for (const id of unused) if (before.includes(id)) directory.removeTask(id);
    } catch (err) {
      logger.warn({ err }, 'failed to delete the files of a migrated task');
    }
    timer = later();
  };
  let timer = later();
  return { cancel: () => timer.cancel() };
}
