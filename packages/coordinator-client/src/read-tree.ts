import { CoordinatorError, type CoordinatorSession, type Znode, type Zxid } from './session.ts';

export interface TreeContent {
  /** In order of path. */
  readonly nodes: readonly Znode[];
  readonly zxid: Zxid;
}

/** Reads all znodes at one zxid, which includes every change that was committed before the call. */
export function readTree(session: CoordinatorSession): Promise<TreeContent> {
  return new Promise((resolve, reject) => {
    const onSnapshot = (nodes: readonly Znode[], zxid: Zxid): void => {
      watch.cancel();
      resolve({ nodes, zxid });
    };
    const watch = session.watch('/', { recursive: true }, { onSnapshot, onChanges: () => {}, onFailed: reject });
    session.onState((state) => {
      if (state !== 'connected') reject(new CoordinatorError('connection-loss', 'lost the connection during the read'));
    });
  });
}
