import { CoordinatorError } from '@naru/coordinator-client';
import type { ZnodeRecord } from '@naru/rpc/generated/naru/coordinator/v1/command';
import { initialMembers } from '../coordinator-config.ts';
import { isDamage, QuorumError } from '../quorum/errors.ts';
import { Membership } from '../quorum/membership.ts';
import { NodeDirectory, quarantineFiles } from '../quorum/node-directory.ts';
import { SnapshotStore } from '../quorum/snapshot-store.ts';
import { readState } from '../quorum/stored-state.ts';
import { clusterIdPath, jsonAt, recoveryPath, treeIdOf } from '../tree/identity.ts';
import { isWithin } from '../tree/path.ts';
import { recordOf } from '../tree/snapshot-pass.ts';
import { Tree } from '../tree/tree.ts';
import { TreeMachine } from '../tree/tree-machine.ts';
import { newZnode } from '../tree/znode.ts';
import { AdministrationError } from './errors.ts';
import { leaderAmong, type QuorumClient, type Running } from './quorum-client.ts';
import { encodePersistent, encodeSnapshotFile, recordsOf, type SavedState } from './snapshot-file.ts';

const zxidsPerSecond = 1_000_000;
const termStep = 1_000;
const donePath = `${recoveryPath}/done`;
const lostPath = (brokerId: number): string => `${recoveryPath}/lost-${brokerId}`;

export interface RestoreOptions {
  /** The state to restore. The default is the state in the data directory. */
  readonly snapshot?: SavedState | undefined;
  /** The cluster id in the brokers' directories. */
  readonly clusterId?: string | undefined;
  /** Brokers whose logs the recovery waits for, besides those that the metadata names. */
  readonly brokers?: readonly number[];
  /** Brokers that the recovery does not wait for. */
  readonly lostBrokers?: readonly number[];
  /** Returns a copy of the data directory to read, because even opening LevelDB rewrites its files. */
  readonly copyOf?: (directory: string) => string;
  readonly source?: BackupSource;
}

/** The backup from which the brokers download their logs. Its other fields are only passed on to them. */
export interface BackupSource {
  readonly request: string;
  readonly description: string;
}

interface LocalState {
  readonly tree: Tree;
  readonly term: number;
  readonly lastIndex: number;
  readonly isDamaged: boolean;
}

/**
 * Makes a stopped coordinator the only voter of a new generation, with the other coordinators of `members` as learners.
 * The restored metadata may be stale, so brokers reconcile it with their logs before they register. Every check
 * precedes the first change, and the new state takes effect with the rename of one file.
 */
export async function restoreCoordinator(client: QuorumClient, options: RestoreOptions = {}): Promise<void> {
  const { config, self } = client;
  const { snapshot, lostBrokers = [] } = options;
  const running = await client.running();
  const clusterIds = [options.clusterId, ...running.map(({ treeId }) => treeId)];
  if (snapshot !== undefined) checkCluster('the snapshot', treeIdOf(snapshot.tree), clusterIds);
  if (snapshot !== undefined) checkCluster('the snapshot', snapshot.clusterName, [config['cluster.id']]);
  const leader = leaderAmong(running);
  // Emptied coordinators may have formed a quorum without metadata, which the new generation replaces.
  if (leader?.treeId !== undefined || (leader !== undefined && (await hasMetadata(client)))) {
    if (snapshot === undefined && lostBrokers.length > 0 && (await stopWaiting(client, lostBrokers))) return;
    throw new AdministrationError(
      `the quorum is working, with coordinator ${leader.nodeId} as its leader, and a coordinator that starts copies its state; to replace that state, stop all coordinators first`,
    );
  }
  await client.whileStopped('restoring it', async () => {
    const local = await readLocal(client, options.copyOf?.(config['data.dir']) ?? config['data.dir']);
    const tree = snapshot?.tree ?? local.tree;
    checkCluster(snapshot ? 'the snapshot' : config['data.dir'], treeIdOf(tree), [...clusterIds, treeIdOf(local.tree)]);
    if (snapshot === undefined) checkSurvivor(client, local, running, options);
    await installGeneration(client, { local, tree, running }, options);
    const source = treeIdOf(tree) === undefined ? 'no metadata' : `the metadata of zxid ${tree.zxid}`;
    client.report(
      `coordinator ${self.id} is the only voter of cluster ${treeIdOf(tree) ?? options.clusterId}, with ${source}`,
    );
  });
  client.report("Start it first. The other coordinators of 'members' copy its state and become voters when they run.");
  client.report('When every broker has reported its logs, the brokers adopt their topics and serve clients again.');
}

/** Replaces the state of the stopped coordinator with `tree`, at an index beyond every log that is known. */
export async function installGeneration(
  client: QuorumClient,
  { local, tree, running }: { readonly local: LocalState; readonly tree: Tree; readonly running: readonly Running[] },
  options: RestoreOptions,
): Promise<void> {
  const lastIndex = Math.max(tree.zxid, local.lastIndex, ...running.map(({ commitIndex }) => commitIndex));
  const nowMs = Math.floor(client.runtime.clock.wallMs());
  const generation = nextGeneration(lastIndex, nowMs, client.self.id);
  const state = encodePersistent(restoredRecords(tree, generation, nowMs, options), generation);
  await install(client, local, generation, state);
}

/** A leader that has not applied its log yet reports no cluster id. A session waits for that. */
async function hasMetadata(client: QuorumClient): Promise<boolean> {
  return (await client.withSession((session) => session.exists(clusterIdPath))) !== undefined;
}

function checkCluster(what: string, id: string | undefined, expected: readonly (string | undefined)[]): void {
  const other = expected.find((each) => each !== undefined && each !== id);
  if (id === undefined || other === undefined) return;
  throw new AdministrationError(
    `${what} belongs to another cluster: its id is '${id}', and this cluster's is '${other}'; nothing was changed; use a snapshot of this cluster`,
  );
}

function checkSurvivor(
  { config }: QuorumClient,
  local: LocalState,
  running: readonly Running[],
  { clusterId, brokers = [] }: RestoreOptions,
): void {
  const newer = running.find(({ commitIndex, treeId }) => treeId !== undefined && commitIndex > local.lastIndex);
  if (newer !== undefined) {
    throw new AdministrationError(`coordinator ${newer.nodeId} has newer metadata; stop it, and recover with its file`);
  }
  if (treeIdOf(local.tree) !== undefined || (clusterId !== undefined && brokers.length > 0)) return;
  throw new AdministrationError(
    `${config['data.dir']} ${local.isDamaged ? 'is damaged' : 'holds no metadata'}; recover on a coordinator that has survived, or restore a snapshot; without either, give --brokers with all broker ids and --cluster-id with the cluster.id in a broker's meta.properties`,
  );
}

/**
 * The lost log may have reached any index, and the same snapshot may be restored twice. Only the clock exceeds both, so
 * that no zxid, broker epoch or session id is used again. The node id orders restores of the same second.
 */
function nextGeneration(lastIndex: number, nowMs: number, nodeId: number): number {
  const second = Math.max(Math.ceil(nowMs / 1_000), Math.ceil(lastIndex / zxidsPerSecond) + 1);
  return second * zxidsPerSecond + (nodeId % 100) * (zxidsPerSecond / 100);
}

function directoryOf({ runtime, config }: QuorumClient, path: string): NodeDirectory {
  const bootstrapVoters = initialMembers(config).map(({ id }) => id);
  const owner = { nodeId: config['node.id'], clusterId: config['cluster.id'], bootstrapVoters };
  return new NodeDirectory(runtime.disk, path, owner);
}

/** Applies the whole log, because the lost majority may have committed entries without notifying this node. */
export async function readLocal(client: QuorumClient, path: string): Promise<LocalState> {
  const directory = directoryOf(client, path);
  const machine = new TreeMachine();
  try {
    await directory.claim();
    const { storage, stored } = await readState(client.runtime, directory, path, machine);
    await storage.close();
    const { entries = [] } = stored;
    const covered = stored.snapshot?.index ?? 0;
    for (const entry of entries) if (entry.kind === 'command' && entry.index > covered) machine.apply(entry);
    const lastIndex = entries.at(-1)?.index ?? covered;
    return { tree: machine.tree, term: storage.hardState.term, lastIndex, isDamaged: false };
  } catch (error) {
    if (error instanceof QuorumError && error.code === 'foreign-directory') {
      throw new AdministrationError(error.message.replace(path, () => client.config['data.dir']));
    }
    if (!isDamage(error)) throw error;
    return { tree: new Tree(), term: 0, lastIndex: 0, isDamaged: true };
  }
}

function restoredRecords(tree: Tree, generation: number, nowMs: number, options: RestoreOptions): ZnodeRecord[] {
  // Without /brokers/ids, a broker of an earlier release cannot register and act on the stale metadata.
  const records = recordsOf(tree).filter(
    ({ path }) => !isWithin(path, recoveryPath) && !isWithin(path, '/brokers/ids'),
  );
  const create = (path: string, content?: object): void => {
    const data = Buffer.from(content === undefined ? '' : JSON.stringify(content));
    records.push(recordOf(newZnode(path, data, generation, nowMs, '')));
  };
  if (!tree.znodes.has('/cluster')) create('/cluster');
  if (treeIdOf(tree) === undefined) create(clusterIdPath, { version: 1, id: options.clusterId });
  // If the previous recovery is unfinished, the metadata is as old as it was then.
  const unfinished = tree.znodes.has(donePath) ? {} : jsonAt(tree, recoveryPath);
  const brokers = options.brokers?.length ? options.brokers : (unfinished.brokers ?? []);
  const baseZxid = treeIdOf(tree) === undefined ? 0 : (unfinished.base_zxid ?? tree.zxid);
  create(recoveryPath, { version: 1, base_zxid: baseZxid, brokers, source: options.source ?? unfinished.source });
  for (const brokerId of new Set(options.lostBrokers)) create(lostPath(brokerId));
  return records;
}

async function install(client: QuorumClient, local: LocalState, generation: number, state: Uint8Array): Promise<void> {
  const { runtime, config, self, report } = client;
  const path = config['data.dir'];
  if (local.isDamaged) report(`the damaged files are in ${await quarantineFiles(runtime.disk, path)}`);
  else if (treeIdOf(local.tree) !== undefined) {
    const file = `${path}/before-restore-${local.tree.zxid}.snapshot`;
    await runtime.disk.replaceFile(file, encodeSnapshotFile({ clusterName: config['cluster.id'], tree: local.tree }));
    report(`the previous state of this coordinator is in ${file}`);
  }
  await directoryOf(client, path).claim();
  const members = initialMembers(config);
  const all = new Membership(members).bootstrap(members.map(({ id }) => id));
  const configuration = { ...all, voters: [self.id], learners: all.voters.filter((id) => id !== self.id) };
  const { store } = await SnapshotStore.open(runtime, `${path}/snapshots`);
  // The next start discards the log, as it does after a crash during the installation of a leader's snapshot.
  await store.save({ index: generation, term: local.term + termStep, configuration }, [state]);
}

/** Lets a recovery in progress continue without these brokers. Returns false if none is in progress. */
function stopWaiting(client: QuorumClient, brokerIds: readonly number[]): Promise<boolean> {
  return client.withSession(async (session) => {
    if (!(await session.exists(recoveryPath)) || (await session.exists(donePath))) return false;
    for (const path of brokerIds.map(lostPath)) {
      await session.write([{ kind: 'create', path, data: new Uint8Array() }]).catch((error: unknown) => {
        if (!(error instanceof CoordinatorError && error.code === 'node-exists')) throw error;
      });
    }
    client.report(`the recovery no longer waits for broker ${brokerIds.join(', ')}`);
    return true;
  });
}
