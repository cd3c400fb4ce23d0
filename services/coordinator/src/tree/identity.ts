import type { Zxid } from './command.ts';
import type { Tree } from './tree.ts';

/** Created by every restore. Brokers keep the state of their part of the recovery below it. */
export const recoveryPath = '/recovery';
export const clusterIdPath = '/cluster/id';

/** The zxid of the last restore, or 0 if the tree was never restored. */
export function generationOf(tree: Tree): Zxid {
  return tree.znodes.get(recoveryPath)?.czxid ?? 0;
}

/** The cluster id that the first broker generated. Unlike the setting `cluster.id`, it is unique by default. */
export function treeIdOf(tree: Tree): string | undefined {
  const { id } = jsonAt(tree, clusterIdPath);
  return typeof id === 'string' ? id : undefined;
}

/** The fields of a znode. A missing or unreadable znode has none. */
export function jsonAt(tree: Tree, path: string): Record<string, unknown> {
  const data = tree.znodes.get(path)?.data;
  try {
    return data === undefined ? {} : { ...JSON.parse(Buffer.from(data).toString()) };
  } catch {
    return {};
  }
}
