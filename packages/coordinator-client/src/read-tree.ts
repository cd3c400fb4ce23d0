import { CoordinatorError, type CoordinatorSession, type Znode, type Zxid } from './session.ts';

export interface TreeContent {
  /** In order of path. */
  readonly nodes: readonly Znode[];
  readonly zxid: Zxid;
}

/** A state listener cannot be removed, so one for each read would keep every tree in memory. */
const pendingReads = new WeakMap<CoordinatorSession, Set<() => void>>();

/** Reads all znodes at one zxid, which includes every change that was committed before the call. */
export function readTree(session: CoordinatorSession): Promise<TreeContent> {
  const pending = pendingReads.get(session) ?? watchConnection(session);
  return new Promise((resolve, reject) => {
    const interrupt = (): void => {
      reject(new CoordinatorError('connection-loss', 'lost the connection during the read'));
    };
    const onSnapshot = (nodes: readonly Znode[], zxid: Zxid): void => {
      watch.cancel();
      pending.delete(interrupt);
      resolve({ nodes, zxid });
    };
    const watch = session.watch('/', { recursive: true }, { onSnapshot, onChanges: () => {}, onFailed: reject });
    pending.add(interrupt);
  });
}

function watchConnection(session: CoordinatorSession): Set<() => void> {
  const pending = new Set<() => void>();
  pendingReads.set(session, pending);
  session.onState((state) => {
    if (state === 'connected') return;
    for (const interrupt of pending) interrupt();
    pending.clear();
  });
  return pending;
}
