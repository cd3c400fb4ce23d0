import { crc32 } from 'node:zlib';
import type { NodeId } from '@naru/raft';
import type { Disk } from '@naru/runtime';
import { QuorumError } from './errors.ts';

const metaFile = 'meta.json';
/** The files that a coordinator can restore from the other coordinators. */
const replicatedFiles = ['raft', 'raft.before', 'snapshots'];

export interface DirectoryOwner {
  readonly nodeId: NodeId;
  readonly clusterId: string;
  /**
   * The initial voters of the cluster. Fixed at the first start: nodes that started with different lists could form two
   * majorities.
   */
  readonly bootstrapVoters: readonly NodeId[];
}

/**
 * - `new`: the log may be empty.
 * - `joined`: the log has held entries, so an empty log is a damaged one.
 * - `damaged`: damaged files were moved aside, and no leader has repaired the log since.
 */
const states = ['new', 'joined', 'damaged'] as const;
type DirectoryState = (typeof states)[number];

interface Meta extends DirectoryOwner {
  readonly state: DirectoryState;
}

/** The data directory of a coordinator, as described by its `meta.json`. */
export class NodeDirectory {
  readonly #disk: Disk;
  readonly #path: string;
  #meta: Meta;

  /** `owner` applies unless `claim` finds the metadata of an earlier start. */
  constructor(disk: Disk, path: string, owner: DirectoryOwner) {
    this.#disk = disk;
    this.#path = path;
    this.#meta = { ...owner, state: 'new' };
  }

  get bootstrapVoters(): readonly NodeId[] {
    return this.#meta.bootstrapVoters;
  }

  get state(): DirectoryState {
    return this.#meta.state;
  }

  /**
   * Claims the directory for this node, or checks that this node owns it. A node that used the log of another node
   * could vote twice. Fails with `foreign-directory` or `corrupt`.
   */
  async claim(): Promise<void> {
    await this.#disk.makeDirectory(this.#path);
    const path = `${this.#path}/${metaFile}`;
    if ((await this.#disk.stat(path)) === undefined) return this.#write('new');
    const found = parseMeta(await this.#disk.readFile(path));
    if (found === undefined) throw new QuorumError('corrupt', `${path} is damaged`);
    const { nodeId, clusterId } = this.#meta;
    const foreign = (owner: string): QuorumError =>
      new QuorumError('foreign-directory', `${this.#path} belongs to ${owner}`);
    if (found.nodeId !== nodeId) throw foreign(`coordinator ${found.nodeId}, this is ${nodeId}`);
    if (found.clusterId !== clusterId) throw foreign(`cluster ${found.clusterId}, this is ${clusterId}`);
    this.#meta = found;
  }

  /** Records that the cluster started with other voters than the settings of this node suggested. */
  setBootstrapVoters(bootstrapVoters: readonly NodeId[]): Promise<void> {
    this.#meta = { ...this.#meta, bootstrapVoters };
    return this.#write(this.state);
  }

  async markJoined(): Promise<void> {
    if (this.state !== 'joined') await this.#write('joined');
  }

  /**
   * Moves the files aside and returns their new location. The damage is recorded before the log is moved, so that a
   * crash in between does not leave a directory that looks new.
   */
  async quarantine(): Promise<string> {
    const target = await makeQuarantine(this.#disk, this.#path);
    await moveFiles(this.#disk, this.#path, [metaFile], target);
    await this.#write('damaged');
    await moveFiles(this.#disk, this.#path, replicatedFiles, target);
    return target;
  }

  async #write(state: DirectoryState): Promise<void> {
    const meta = { ...this.#meta, state };
    const text = JSON.stringify({ ...fieldsOf(meta), checksum: checksumOf(meta) });
    await this.#disk.replaceFile(`${this.#path}/${metaFile}`, Buffer.from(`${text}\n`));
    this.#meta = meta;
  }
}

/** Moves the files of a stopped coordinator aside. Returns their new location, or undefined if there are no files. */
export async function quarantineFiles(disk: Disk, directory: string): Promise<string | undefined> {
  const names = [metaFile, ...replicatedFiles];
  if (!(await disk.list(directory)).some((name) => names.includes(name))) return undefined;
  const target = await makeQuarantine(disk, directory);
  await moveFiles(disk, directory, names, target);
  return target;
}

/** Creates a directory `replaced-N`, in which files are kept for an analysis of the damage. */
async function makeQuarantine(disk: Disk, directory: string): Promise<string> {
  let number = 1;
  while ((await disk.stat(`${directory}/replaced-${number}`)) !== undefined) number++;
  await disk.makeDirectory(`${directory}/replaced-${number}`);
  return `${directory}/replaced-${number}`;
}

async function moveFiles(disk: Disk, directory: string, names: readonly string[], target: string): Promise<void> {
  for (const name of await disk.list(directory)) {
    if (names.includes(name)) await disk.rename(`${directory}/${name}`, `${target}/${name}`);
  }
  await disk.syncDirectory(target);
  await disk.syncDirectory(directory);
}

function fieldsOf({ nodeId, clusterId, bootstrapVoters, state }: Meta): Record<string, unknown> {
  return { version: 1, node_id: nodeId, cluster_id: clusterId, bootstrap_voters: bootstrapVoters, state };
}

/** Without a checksum, a flipped bit could change the voters or make the directory look like that of another node. */
function checksumOf(meta: Meta): number {
  return crc32(JSON.stringify(fieldsOf(meta)));
}

/** Undefined if the file is damaged. Earlier releases wrote neither `state` nor `checksum`. */
function parseMeta(bytes: Uint8Array): Meta | undefined {
  let fields: Record<string, unknown>;
  try {
    fields = { ...JSON.parse(Buffer.from(bytes).toString()) };
  } catch {
    return undefined;
  }
  const { node_id: nodeId, cluster_id: clusterId, bootstrap_voters: voters, checksum } = fields;
  const state = states.find((known) => known === (fields.state ?? 'new'));
  if (typeof nodeId !== 'number' || typeof clusterId !== 'string' || state === undefined) return undefined;
  if (!Array.isArray(voters) || !voters.every((id) => Number.isSafeInteger(id) && id > 0)) return undefined;
  const meta = { nodeId, clusterId, bootstrapVoters: voters as NodeId[], state };
  const isEarlierRelease = checksum === undefined && fields.state === undefined;
  return isEarlierRelease || checksum === checksumOf(meta) ? meta : undefined;
}
