// Reads what works in a cluster. `rollout` can only run programs in pods, which may have an earlier release, so the
// source is the output of Kafka's tools, whose format is the same in all releases.
import { CommandError } from '../command.ts';

/** How a deployment reaches the cluster and one node. A method throws `CommandError` if it has no result. */
export interface Probe {
  /** Runs a command of `naru` as an administrator of the cluster, and returns its standard output. */
  tool(...words: string[]): Promise<string>;
  /** Reads a file on the machine of the node. */
  read(path: string): Promise<string>;
  /** When such a file was last written, in seconds since the epoch. */
  modifiedAt(path: string): Promise<number>;
  /** The `data.dir` of the node, if it is a coordinator whose settings are known. */
  coordinatorDirectory(): Promise<string | undefined>;
}

export interface Partition {
  /** For example `orders-0`. */
  readonly name: string;
  readonly hasLeader: boolean;
  /** Without the replicas that a reassignment is adding. */
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
  readonly acceptsWrites: boolean;
}

export interface Directory {
  readonly path: string;
  /** The `directory.id` of a broker, which survives a copy to another path. */
  readonly id?: string | undefined;
  /** When the broker began to use it, in seconds since the epoch. */
  readonly since?: number | undefined;
  readonly partitions: readonly string[];
}

export interface ClusterState {
  readonly id: string;
  readonly partitions: readonly Partition[];
}

/** Turns the failure of a probe into a value. */
export function unanswered(error: unknown): CommandError {
  if (error instanceof CommandError) return error;
  throw error;
}

/** Returns the id in a name such as `broker-1`, or undefined for a coordinator. */
export function brokerIdOf(node: string | undefined): number | undefined {
  return node?.startsWith('broker-') ? Number(node.slice('broker-'.length)) : undefined;
}

export async function observeCluster(probe: Probe): Promise<ClusterState> {
  const id = /^Cluster ID: (\S+)/m.exec(await probe.tool('kafka-cluster', 'cluster-id'))?.[1];
  if (id === undefined) throw new CommandError("'naru kafka-cluster cluster-id' has printed no id");
  const partitions = partitionsIn(await probe.tool('topics', '--describe'));
  if (!partitions.some(isUnderReplicated)) return { id, partitions };
  // The tool also lists partitions with fewer replicas than min.insync.replicas, which accept writes while in sync.
  const listed = partitionsIn(await probe.tool('topics', '--describe', '--under-min-isr-partitions'));
  const rejecting = new Set(listed.filter(isUnderReplicated).map(({ name }) => name));
  return {
    id,
    partitions: partitions.map((each) => (rejecting.has(each.name) ? { ...each, acceptsWrites: false } : each)),
  };
}

export function isUnderReplicated({ replicas, isr }: Partition): boolean {
  return isr.length < replicas.length;
}

function partitionsIn(text: string): Partition[] {
  return [...text.matchAll(/^\tTopic: (\S+)\tPartition: (\d+)\tLeader: (\S+)(.*)/gm)].map((match) => {
    const [, topic, index, leader = '', rest = ''] = match;
    const ids = (column: string): number[] =>
      new RegExp(`\\t${column}: ([\\d,]+)`).exec(rest)?.[1]?.split(',').map(Number) ?? [];
    const adding = ids('Adding Replicas');
    const replicas = ids('Replicas').filter((id) => !adding.includes(id));
    const hasLeader = /^\d+$/.test(leader);
    return { name: `${topic}-${index}`, hasLeader, replicas, isr: ids('Isr'), acceptsWrites: hasLeader };
  });
}

interface LogDir {
  readonly logDir: string;
  readonly error: string | null;
  readonly partitions: readonly { readonly partition: string; readonly isFuture: boolean }[];
}

/** Returns the directories that a node uses, without those that are offline. */
export async function observeDirectories(probe: Probe, node: string | undefined): Promise<Directory[] | undefined> {
  if (node === undefined) return undefined;
  const broker = brokerIdOf(node);
  if (broker === undefined) {
    const path = await probe.coordinatorDirectory();
    return path === undefined ? undefined : [{ path, partitions: [] }];
  }
  const json = /^\{.*/m.exec(await probe.tool('log-dirs', '--describe', '--broker-list', `${broker}`))?.[0];
  const logDirs: readonly LogDir[] | undefined = JSON.parse(json ?? '{}').brokers?.[0]?.logDirs;
  if (logDirs === undefined) throw new CommandError(`'naru log-dirs' has printed no directories of broker ${broker}`);
  const directories: Directory[] = [];
  for (const { logDir: path, partitions } of logDirs.filter(({ error }) => error === null)) {
    const file = `${path}/meta.properties`;
    const [meta, time] = await Promise.all([
      probe.read(file).catch(unanswered),
      probe.modifiedAt(file).catch(unanswered),
    ]);
    const id = typeof meta === 'string' ? /^directory\.id=(\S+)/m.exec(meta)?.[1] : undefined;
    directories.push({
      path,
      id,
      since: typeof time === 'number' ? time : undefined,
      partitions: partitions.flatMap((each) => (each.isFuture ? [] : each.partition)),
    });
  }
  return directories;
}

/** Returns a test of whether a broker runs. If the cluster cannot tell, all do. */
export async function observeBrokers(probe: Probe): Promise<(id: number) => boolean> {
  const text = await probe.tool('kafka-cluster', 'list-endpoints').catch(unanswered);
  const running = typeof text === 'string' ? text.match(/^\d+(?= )/gm)?.map(Number) : undefined;
  return (id) => running?.includes(id) ?? true;
}
