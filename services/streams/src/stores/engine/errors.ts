/**
 * What is wrong with state on disk.
 *
 * - `in-use`: another instance has the directory.
 * - `task-in-use`: another thread has not closed the task yet.
 * - `other-application`: the directory has the state of another `applicationId`.
 * - `newer-format`: a later release wrote it.
 * - `not-writable`: no permission, no room, or a failing disk.
 * - `damaged`: a task's file is damaged. It is deleted when the task is closed.
 */
export type StateDirectoryProblem =
  | 'in-use'
  | 'task-in-use'
  | 'other-application'
  | 'newer-format'
  | 'not-writable'
  | 'damaged';

const cures: Readonly<Record<StateDirectoryProblem, string>> = {
  'in-use': 'Stop that instance, or give each instance its own stateDir',
  'task-in-use': 'Try again when that thread has closed it',
  'other-application': 'Give each application its own stateDir',
  'newer-format': 'Run the newer release, or delete the directory to restore the state from the changelogs',
  'not-writable': 'Check its permissions and free space, or choose another stateDir',
  damaged: 'The file is discarded, and the task restores its state from the changelogs',
};

/** State on disk cannot be used. The message says why and what to do. */
export class StateDirectoryError extends Error {
  override readonly name = 'StateDirectoryError';
  /** What is wrong. */
  readonly problem: StateDirectoryProblem;
  /** The directory or file. */
  readonly path: string;

  constructor(problem: StateDirectoryProblem, path: string, finding: string, cause?: unknown) {
    super(`${path} ${finding}. ${cures[problem]}.`, { cause });
    this.problem = problem;
    this.path = path;
  }
}
