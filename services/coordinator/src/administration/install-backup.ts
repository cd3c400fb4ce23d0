import type { CoordinatorSession } from '@naru/coordinator-client';
import { jsonAt, recoveryPath, treeIdOf } from '../tree/identity.ts';
import { decodeSnapshot } from '../tree/snapshot.ts';
import { recordOf } from '../tree/snapshot-pass.ts';
import { newZnode } from '../tree/znode.ts';
import { AdministrationError } from './errors.ts';
import type { QuorumClient } from './quorum-client.ts';
import { type BackupSource, installGeneration, type RestoreOptions, readLocal } from './restore.ts';
import { encodePersistent } from './snapshot-file.ts';

/** The metadata of a cluster whose brokers download their logs from a backup. */
export interface BackupPlan {
  /** Parents first. */
  readonly znodes: readonly { readonly path: string; readonly data: Uint8Array }[];
  readonly brokers: readonly number[];
  readonly source: Omit<BackupSource, 'request'>;
}

export interface InstallOptions extends Pick<RestoreOptions, 'copyOf'> {
  /** Identifies the command, so that its repetition succeeds even if the backup has newer points by then. */
  readonly request: string;
  /** Called only if the coordinators are empty. */
  readonly plan: () => Promise<BackupPlan>;
}

/** The content of `/recovery`. */
interface Recovery {
  readonly brokers?: readonly number[];
  readonly source?: BackupSource;
}

/**
 * Installs the metadata of a backup in an empty, stopped coordinator, with the rename of one file. Returns false if the
 * same request has done so before. Unlike a recovery, it never replaces metadata.
 */
export async function installBackup(client: QuorumClient, { request, plan, copyOf }: InstallOptions): Promise<boolean> {
  const directory = client.config['data.dir'];
  const requireRepeated = ({ source }: Recovery, problem: string): false => {
    if (source?.request !== request) throw new AdministrationError(`${problem}; nothing was changed`);
    client.report(`This cluster was already restored from ${source.description}, so nothing was changed.`);
    client.report('To restore it again, stop all nodes and move their data directories aside.');
    return false;
  };
  const running = await client.running();
  const serving = running.find(({ treeId }) => treeId !== undefined);
  if (serving !== undefined) {
    const problem = `the coordinator at ${serving.address} serves cluster ${serving.treeId}, so the target is not empty`;
    const remedy = 'stop that cluster and move its data directories aside, or use other hosts or ports';
    return requireRepeated(await client.withSession(readRecovery).catch(() => ({})), `${problem}; ${remedy}`);
  }
  return client.whileStopped('restoring it', async () => {
    const local = await readLocal(client, copyOf?.(directory) ?? directory);
    if (local.isDamaged || treeIdOf(local.tree) !== undefined) {
      const content = local.isDamaged ? 'damaged metadata' : `cluster ${treeIdOf(local.tree)}`;
      const problem = `${directory} is not empty: it holds ${content}; move the data directories of all nodes aside`;
      return requireRepeated(jsonAt(local.tree, recoveryPath), problem);
    }
    const { znodes, brokers, source } = await plan();
    const nowMs = Math.floor(client.runtime.clock.wallMs());
    const records = [{ path: '/', data: new Uint8Array() }, ...znodes.filter(({ path }) => path !== '/')].map(
      ({ path, data }, zxid) => recordOf(newZnode(path, data, zxid, nowMs, '')),
    );
    const { tree } = decodeSnapshot(encodePersistent(records, records.length));
    await installGeneration(client, { local, tree, running }, { brokers, source: { ...source, request } });
    client.report(`Installed ${source.description} as cluster ${treeIdOf(tree)}, for brokers ${brokers.join(', ')}.`);
    return true;
  });
}

export interface RestoreProgress {
  readonly description: string;
  readonly isComplete: boolean;
  readonly brokers: readonly { readonly id: number; readonly text: string; readonly hasFailed: boolean }[];
}

/** Reads what the brokers have last written about their downloads. */
export function restoreProgress(client: QuorumClient): Promise<RestoreProgress> {
  return client.withSession(async (session) => {
    const { source, brokers = [] } = await readRecovery(session);
    if (source === undefined) throw new AdministrationError('this cluster was not restored from a backup');
    const isComplete = (await session.exists(`${recoveryPath}/done`)) !== undefined;
    const states = brokers.map(async (id) => ({
      id,
      text: 'has not started',
      hasFailed: false,
      ...(await readJson(session, `${recoveryPath}/progress-${id}`)),
    }));
    return { description: source.description, isComplete, brokers: await Promise.all(states) };
  });
}

function readRecovery(session: CoordinatorSession): Promise<Recovery> {
  return readJson(session, recoveryPath);
}

async function readJson(session: CoordinatorSession, path: string): Promise<object> {
  const node = await session.getData(path);
  return node === undefined ? {} : JSON.parse(Buffer.from(node.data).toString());
}
