import { assert } from '@naru/runtime';
import type { Applied, Command, Failure, SessionId, Stat, WriteStep, Zxid } from './command.ts';
import { type ChangeObserver, FrozenZnodes } from './frozen-znodes.ts';
import { limits } from './limits.ts';
import { isWithin } from './path.ts';
import { newSession, type Session, type Sessions, sessionIdOf } from './session-state.ts';
import { headOf, recordOf, SnapshotPass } from './snapshot-pass.ts';
import { Transaction, type Znodes } from './transaction.ts';
import { newZnode, statOf, type Znode } from './znode.ts';

/** The readable state of a znode. */
export interface ZnodeView {
  readonly path: string;
  readonly data: Uint8Array;
  readonly stat: Stat;
}

/** The position of a command in the log. */
export interface LogPosition {
  readonly zxid: Zxid;
  readonly term: number;
}

/**
 * The replicated state: znodes and sessions. It is a pure state machine, so the same commands produce the same state.
 *
 * These invariants hold after every command:
 * - An ephemeral znode exists only as long as its session (Z11).
 * - Every znode except `/` has a persistent parent.
 * - A rejected command has changed nothing.
 */
export class Tree {
  readonly znodes: Znodes = new Map();
  readonly sessions: Sessions = new Map();
  #zxid: Zxid = 0;
  /** Snapshots in progress. */
  readonly #passes = new Set<ChangeObserver>();

  constructor() {
    this.znodes.set('/', newZnode('/', new Uint8Array(0), 0, 0, ''));
  }

  /** The zxid of the last applied command. */
  get zxid(): Zxid {
    return this.#zxid;
  }

  apply(position: LogPosition, command: Command): Applied {
    this.advanceTo(position.zxid);
    switch (command.kind) {
      case 'create-session':
        return this.#createSession(command);
      case 'attach-session':
        return this.#attachSession(command);
      case 'close-session':
        return this.#closeSession(command);
      case 'expire-session':
        return this.#expireSession(position, command);
      case 'write':
        return this.#write(command);
    }
  }

  /** Zxids increase with gaps, because not every log entry is a command. */
  advanceTo(zxid: Zxid): void {
    assert(zxid > this.#zxid, `zxid ${zxid} after ${this.#zxid}`);
    this.#zxid = zxid;
  }

  /** Starts a snapshot of the current state. The caller must release it. */
  beginSnapshot(commandChain: number): SnapshotPass {
    return new SnapshotPass(
      headOf(this, commandChain),
      new FrozenZnodes(this.#covered('/', true), recordOf, this.#passes),
    );
  }

  /** The znodes that a watch covers. Sorting them by path blocks the event loop if they are many. */
  freeze(path: string, recursive: boolean, order: 'by-path' | 'parents-first'): FrozenZnodes<ZnodeView> {
    const znodes = this.#covered(path, recursive);
    return new FrozenZnodes(order === 'by-path' ? znodes.sort(byPath) : znodes, viewOf, this.#passes);
  }

  /** Called by a transaction before it modifies or deletes a znode. */
  beforeChange(znode: Znode): void {
    for (const pass of this.#passes) pass.beforeChange(znode);
  }

  get(path: string): ZnodeView | undefined {
    const node = this.znodes.get(path);
    return node && viewOf(node);
  }

  /** Names in order, or undefined if the znode does not exist. */
  children(path: string): readonly string[] | undefined {
    const node = this.znodes.get(path);
    return node && [...(node.children ?? [])].sort();
  }

  /** The znodes that a watch covers: the znode itself and, if `recursive`, everything below it, in order of path. */
  subtree(path: string, recursive: boolean): readonly ZnodeView[] {
    return this.#covered(path, recursive).sort(byPath).map(viewOf);
  }

  /** Parents precede their children, because the map of the znodes keeps the order of creation. */
  #covered(path: string, recursive: boolean): Znode[] {
    if (recursive && path === '/') return [...this.znodes.values()];
    return (recursive ? this.#pathsBelow(path) : [path]).flatMap((each) => this.znodes.get(each) ?? []);
  }

  #pathsBelow(path: string): string[] {
    const paths: string[] = [];
    const waiting = this.znodes.has(path) ? [path] : [];
    for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
      assert(isWithin(next, path), `${next} is not below ${path}`);
      paths.push(next);
      for (const name of this.znodes.get(next)?.children ?? []) waiting.push(`${next}/${name}`);
    }
    return paths;
  }

  #createSession(command: Extract<Command, { kind: 'create-session' }>): Applied {
    if (this.sessions.size >= limits.sessionsMax) {
      return refused({
        ok: false,
        code: 'limit-exceeded',
        message: `${limits.sessionsMax} sessions (sessionsMax)`,
        failedIndex: -1,
      });
    }
    const id = sessionIdOf(this.#zxid);
    this.sessions.set(id, newSession(id, command.password, command.timeoutMs, 0));
    return { outcome: { ok: true, kind: 'session', session: id, timeoutMs: command.timeoutMs }, changes: [] };
  }

  #attachSession(command: Extract<Command, { kind: 'attach-session' }>): Applied {
    const session = this.sessions.get(command.session);
    if (session === undefined || Buffer.compare(session.password, command.password) !== 0) {
      return refused(expired(command.session));
    }
    session.touches += 1;
    return { outcome: { ok: true, kind: 'session', session: session.id, timeoutMs: session.timeoutMs }, changes: [] };
  }

  #closeSession(command: Extract<Command, { kind: 'close-session' }>): Applied {
    const session = this.sessions.get(command.session);
    return session === undefined ? refused(expired(command.session)) : this.#end(session, command.timeMs);
  }

  /**
   * Row 27, Z12: a session expires only by an entry of the term in which the leader detected the timeout, and only if
   * no client has attached since.
   */
  #expireSession(position: LogPosition, command: Extract<Command, { kind: 'expire-session' }>): Applied {
    const session = this.sessions.get(command.session);
    if (session === undefined) return refused(expired(command.session));
    if (command.term !== position.term || command.touches !== session.touches) {
      return { outcome: { ok: true, kind: 'ignored' }, changes: [] };
    }
    return this.#end(session, command.timeMs);
  }

  #end(session: Session, timeMs: number): Applied {
    const transaction = new Transaction(this, this.#zxid, timeMs);
    transaction.removeEphemerals(session);
    this.sessions.delete(session.id);
    return {
      outcome: { ok: true, kind: 'session', session: session.id, timeoutMs: session.timeoutMs },
      changes: transaction.changes,
    };
  }

  #write(command: Extract<Command, { kind: 'write' }>): Applied {
    const session = this.sessions.get(command.session);
    if (session === undefined) return refused(expired(command.session));
    const limit = writeProblem(command.steps);
    if (limit !== undefined) return refused({ ok: false, code: 'limit-exceeded', message: limit, failedIndex: -1 });
    const transaction = new Transaction(this, this.#zxid, command.timeMs);
    const results = transaction.run(command.steps, session);
    if ('code' in results) return refused(results);
    return { outcome: { ok: true, kind: 'write', results }, changes: transaction.changes };
  }
}

/**
 * Returns the reason why a write is too large, or undefined. Checked before the write is proposed and again when it is
 * applied.
 */
export function writeProblem(steps: readonly WriteStep[]): string | undefined {
  if (steps.length > limits.operationsPerWriteMax) {
    return `a write of more than ${limits.operationsPerWriteMax} operations (operationsPerWriteMax)`;
  }
  let bytes = 0;
  for (const step of steps) bytes += step.path.length + ('data' in step ? step.data.length : 0);
  return bytes > limits.bytesPerWriteMax
    ? `a write of more than ${limits.bytesPerWriteMax} bytes (bytesPerWriteMax)`
    : undefined;
}

function viewOf(node: Znode): ZnodeView {
  return { path: node.path, data: node.data, stat: statOf(node) };
}

function byPath(a: Znode, b: Znode): number {
  return a.path < b.path ? -1 : 1;
}

function expired(session: SessionId): Failure {
  return {
    ok: false,
    code: 'session-expired',
    message: `session ${session} has expired or was closed`,
    failedIndex: -1,
  };
}

function refused(outcome: Failure): Applied {
  return { outcome, changes: [] };
}
