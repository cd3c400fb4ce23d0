import { readTree } from '@naru/coordinator-client';
import { TreeSnapshot, type ZnodeRecord } from '@naru/rpc/generated/naru/coordinator/v1/command';
import { seal, unseal } from '../quorum/value-checksum.ts';
import { treeIdOf } from '../tree/identity.ts';
import { decodeSnapshot, SnapshotError } from '../tree/snapshot.ts';
import { recordOf, snapshotFormat } from '../tree/snapshot-pass.ts';
import type { Tree } from '../tree/tree.ts';
import { AdministrationError } from './errors.ts';
import type { QuorumClient } from './quorum-client.ts';

const magic = Buffer.from('NARU-METADATA-1\n');

/** The metadata of a cluster at one zxid. */
export interface SavedState {
  /** The setting `cluster.id` of the coordinators. */
  readonly clusterName: string;
  readonly tree: Tree;
}

/** Reads the committed state from the leader. */
export async function fetchState(client: QuorumClient): Promise<SavedState> {
  const { nodes, zxid } = await client.withSession(readTree);
  // Every creation of a child increments cversion, so it is an upper bound of the next sequence number.
  const records = nodes.map(({ path, data, stat }) => ({ ...stat, path, data, nextSequence: stat.cversion }));
  const { tree } = decodeSnapshot(encodePersistent(records, zxid));
  if (treeIdOf(tree) !== undefined) return { clusterName: client.config['cluster.id'], tree };
  throw new AdministrationError('the coordinators hold no metadata yet, because no broker has started');
}

export function recordsOf(tree: Tree): readonly ZnodeRecord[] {
  return [...tree.znodes.values()].map(recordOf);
}

/** Encodes a tree without sessions and ephemeral znodes. Parents must precede their children. */
export function encodePersistent(records: readonly ZnodeRecord[], zxid: number): Uint8Array {
  const znodes = records.filter(({ ephemeralOwner }) => ephemeralOwner === '');
  return TreeSnapshot.encode({ format: snapshotFormat, zxid, commandChain: 0, sessions: [], znodes }).finish();
}

/** The magic, a checksum of the rest, the length of the cluster's name (4 bytes), the name, and the tree. */
export function encodeSnapshotFile({ clusterName, tree }: SavedState): Uint8Array {
  const name = Buffer.from(clusterName);
  const length = Buffer.alloc(4);
  length.writeUInt32BE(name.length);
  return Buffer.concat([magic, seal([length, name, encodePersistent(recordsOf(tree), tree.zxid)])]);
}

/** Throws `AdministrationError`. */
export function decodeSnapshotFile(file: string, bytes: Uint8Array): SavedState {
  if (!magic.equals(bytes.subarray(0, magic.length))) {
    throw new AdministrationError(`${file} is not a snapshot; use a file from 'naru coordinator snapshot save'`);
  }
  const content = Buffer.from(unseal(bytes.subarray(magic.length)) ?? []);
  const damaged = (reason: string): Error => new AdministrationError(`${file} is damaged: ${reason}; use another copy`);
  if (content.length < 4) throw damaged('it is truncated, or its checksum does not match');
  const nameEnd = 4 + content.readUInt32BE(0);
  try {
    const { tree } = decodeSnapshot(content.subarray(nameEnd));
    return { clusterName: content.toString('utf8', 4, nameEnd), tree };
  } catch (error) {
    throw error instanceof SnapshotError ? damaged(error.message) : error;
  }
}
