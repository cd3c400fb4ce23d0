import { identifyErrors } from '@naru/runtime';

/**
 * The reason why state on disk cannot be used.
 *
 * - `in-use`: another instance has locked the directory.
 * - `task-in-use`: another thread has not closed the task yet.
 * - `other-application`: the directory contains the state of another `applicationId`.
 * - `newer-format`: a later release wrote the state.
 * - `not-writable`: a permission is missing, or the disk is full or failing.
 * - `damaged`: a task's file is corrupt. It is deleted when the task is closed.
 */
export type StateDirectoryProblem =
  | 'in-use'
  | 'task-in-use'
  | 'other-application'
  | 'newer-format'
  | 'not-writable'
  | 'damaged';

const fixes: Readonly<Record<StateDirectoryProblem, string>> = {
  'in-use': 'Stop that instance, or give each instance its own stateDir',
  'task-in-use': 'Try again when that thread has closed it',
  'other-application': 'Give each application its own stateDir',
  'newer-format': 'Run the newer release, or delete the directory to restore the state from the changelogs',
  'not-writable': 'Check its permissions and free space, or choose another stateDir',
  damaged: 'The file is discarded, and the task restores its state from the changelogs',
};

/** State on disk cannot be used. The message states the cause and the fix. */
export class StateDirectoryError extends Error {
  override readonly name = 'StateDirectoryError';
  /** The kind of problem. */
  readonly problem: StateDirectoryProblem;
  /** The directory or file. */
  readonly path: string;

  constructor(problem: StateDirectoryProblem, path: string, finding: string, cause?: unknown) {
    super(`${path} ${finding}. ${fixes[problem]}.`, { cause });
    this.problem = problem;
    this.path = path;
  }
}

identifyErrors('streams', { StateDirectoryError });
