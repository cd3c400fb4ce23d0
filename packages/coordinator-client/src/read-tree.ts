import { CoordinatorError, type CoordinatorSession, type Znode, type Zxid } from './session.ts';

export interface TreeContent {
  /** In order of path. */
  readonly nodes: readonly Znode[];
  readonly zxid: Zxid;
}

/** A state listener cannot be removed, so one for each read would keep every tree in memory. */
const pendingReads = new WeakMap<CoordinatorSession, Set<() => void>>();

/** Reads the wanted znodes at one zxid, which includes every change that was committed before the call. */
export async function readTree(
  session: CoordinatorSession,
  isWanted: (path: string) => boolean = () => true,
): Promise<TreeContent> {
  const nodes: Znode[] = [];
  const zxid = await scanTree(session, (part) => {
    for (const node of part) if (isWanted(node.path)) nodes.push(node);
  });
  return { nodes: nodes.sort((a, b) => (a.path < b.path ? -1 : 1)), zxid };
}

/**
 * Like `readTree`, but passes the znodes on in parts, with parents before their children. The first part arrives at the
 * position of its zxid among the events of the session's watches. An error of `visit` ends the scan.
 */
export function scanTree(
  session: CoordinatorSession,
  visit: (nodes: readonly Znode[], zxid: Zxid) => void,
  signal?: AbortSignal,
): Promise<Zxid> {
  const pending = pendingReads.get(session) ?? watchConnection(session);
  return new Promise((resolve, reject) => {
    const end = (): void => {
      watch.cancel();
      pending.delete(interrupt);
    };
    const fail = (error: unknown): void => {
      end();
      reject(error);
    };
    const interrupt = (): void => fail(new CoordinatorError('connection-loss', 'lost the connection during the read'));
    const onPart = (nodes: readonly Znode[], zxid: Zxid): void => {
      try {
        visit(nodes, zxid);
      } catch (error) {
        fail(error);
      }
    };
    const onSnapshot = (_: unknown, zxid: Zxid): void => {
      end();
      resolve(zxid);
    };
    const watch = session.watch('/', { recursive: true }, { onPart, onSnapshot, onChanges: () => {}, onFailed: fail });
    pending.add(interrupt);
    signal?.addEventListener('abort', () => fail(signal.reason));
  });
}

function watchConnection(session: CoordinatorSession): Set<() => void> {
  const pending = new Set<() => void>();
  pendingReads.set(session, pending);
  session.onState((state) => {
    if (state === 'connected') return;
    for (const interrupt of pending) interrupt();
  });
  return pending;
}
