import { CoordinatorError, type CoordinatorSession, scanTree, type Znode, type Zxid } from '@naru/coordinator-client';
import { assertTransition, type Transition } from '../backup-core/transitions.ts';
import { type BackupState, decodeBackupState, encodeBackupState } from '../metadata/backup-state.ts';
import { isCoordinatorError } from '../metadata/coordinator-errors.ts';
import { paths } from '../metadata/znode-paths.ts';

/** Its czxid is the generation of restored coordinators. */
const recoveryPath = '/recovery';
const writeAttempts = 10;

/** The backup's access to the coordinators. The methods throw `CoordinatorError`. */
export class BackupZnode {
  readonly #current: () => CoordinatorSession | undefined;

  constructor(session: () => CoordinatorSession | undefined) {
    this.#current = session;
  }

  get #session(): CoordinatorSession {
    const session = this.#current();
    if (session?.state === 'connected') return session;
    throw new CoordinatorError('connection-loss', 'the broker is not connected to the coordinators');
  }

  async read(): Promise<BackupState | undefined> {
    const node = await this.#session.getData(paths.backup);
    return node && decodeBackupState(node.path, node.data);
  }

  /** Changes `/backup` with a compare-and-set. `change` runs again after a conflict, and throws to give up. */
  async update(change: (state: BackupState | undefined) => Transition): Promise<BackupState> {
    const path = paths.backup;
    const session = this.#session;
    for (let attempt = 1; ; attempt++) {
      const node = await session.getData(path);
      const before = node && decodeBackupState(path, node.data);
      const transition = change(before);
      assertTransition(before, transition);
      const { next } = transition;
      const data = encodeBackupState(next);
      try {
        await session.write([
          node ? { kind: 'set-data', path, data, version: node.stat.version } : { kind: 'create', path, data },
        ]);
        return next;
      } catch (error) {
        if (attempt === writeAttempts || !isCoordinatorError(error, 'bad-version', 'node-exists')) throw error;
      }
    }
  }

  async generation(): Promise<number> {
    return (await this.#session.exists(recoveryPath))?.czxid ?? 0;
  }

  /** Reads the tree without the remains of a recovery. */
  async scanTree(visit: (nodes: readonly Znode[], zxid: Zxid) => void, signal: AbortSignal): Promise<void> {
    const isSaved = ({ path }: Znode): boolean => path !== '/' && !`${path}/`.startsWith(`${recoveryPath}/`);
    await scanTree(this.#session, (nodes, zxid) => visit(nodes.filter(isSaved), zxid), signal);
  }
}
