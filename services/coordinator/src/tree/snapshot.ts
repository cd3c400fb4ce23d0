import { createHash } from 'node:crypto';
import { splitMessage } from '@naru/rpc';
import { TreeSnapshot, type ZnodeRecord } from '@naru/rpc/generated/naru/coordinator/v1/command';
import { nameOf, parentOf } from './path.ts';
import { ephemeralCost, newSession } from './session-state.ts';
import { headOf, recordOf, snapshotFormat } from './snapshot-pass.ts';
import { Tree } from './tree.ts';
import { newZnode, type Znode } from './znode.ts';

/** A snapshot that cannot be read: unknown format, or incomplete. */
export class SnapshotError extends Error {
  override readonly name = 'SnapshotError';
}

/**
 * Encodes znodes, sessions and the command chain in one step and in a fixed order, so that equal states produce equal
 * bytes. Used only for hashes. `SnapshotPass` encodes snapshots.
 */
function encodeState(tree: Tree, commandChain: number): Uint8Array {
  const znodes = [...tree.znodes.keys()].sort().map((path) => recordOf(tree.znodes.get(path) as Znode));
  return TreeSnapshot.encode({ ...headOf(tree, commandChain), znodes }).finish();
}

/** Decodes the pieces of a `SnapshotPass`. Throws `SnapshotError`. */
export function decodeSnapshot(bytes: Uint8Array): { readonly tree: Tree; readonly commandChain: number } {
  // The scalar fields come first, and the sessions precede the znodes.
  const [head = TreeSnapshot.decode(bytes)] = partsOf(bytes);
  if (head.format !== snapshotFormat)
    throw new SnapshotError(`a snapshot has format ${head.format}, this version reads ${snapshotFormat}`);
  const tree = new Tree();
  if (head.zxid > 0) tree.advanceTo(head.zxid);
  for (const { sessions, znodes } of partsOf(bytes)) {
    for (const { sessionId, password, timeoutMs, touches } of sessions)
      tree.sessions.set(sessionId, newSession(sessionId, new Uint8Array(password), timeoutMs, touches));
    for (const record of znodes) insert(tree, record);
  }
  return { tree, commandChain: head.commandChain };
}

/** Estimates the size of a snapshot. It visits every znode. */
export function snapshotBytesOf(tree: Tree): number {
  let bytes = 0;
  for (const { path, data } of tree.znodes.values()) bytes += 40 + path.length + data.length;
  return bytes;
}

/** Hash of the whole state, for comparing nodes at the same index (Z7). As expensive as a snapshot. */
export function stateHash(tree: Tree, commandChain: number): string {
  return createHash('sha256').update(encodeState(tree, commandChain)).digest('hex');
}

/** The decoded records of a whole snapshot would take as much memory as the tree. */
function* partsOf(bytes: Uint8Array): Generator<TreeSnapshot> {
  try {
    for (const part of splitMessage(bytes)) yield TreeSnapshot.decode(part);
  } catch (error) {
    throw new SnapshotError('a snapshot is incomplete or damaged', { cause: error });
  }
}

/** Parents precede their children. */
function insert(tree: Tree, record: ZnodeRecord): void {
  const data = new Uint8Array(record.data);
  // A copy of the record would have another shape than the other znodes, which takes more memory.
  const node = newZnode(record.path, data, record.czxid, record.ctimeMs, record.ephemeralOwner);
  Object.assign(node, record, { data });
  tree.znodes.set(node.path, node);
  if (node.path === '/') return;
  const parent = tree.znodes.get(parentOf(node.path));
  if (parent === undefined) throw new SnapshotError(`a snapshot contains ${node.path} without its parent`);
  parent.children ??= new Set();
  parent.children.add(nameOf(node.path));
  if (node.ephemeralOwner === '') return;
  const owner = tree.sessions.get(node.ephemeralOwner);
  if (owner === undefined) {
    throw new SnapshotError(`a snapshot contains the ephemeral ${node.path} without its session (Z11)`);
  }
  owner.ephemerals.add(node.path);
  owner.ephemeralBytes += ephemeralCost(node.path, node.data);
}
