import { mkdirSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { type ListedPoint, parsePointName } from '@naru/broker/backup';
import { monotonicMs } from '../../harness/faults/monotonic.ts';
import { waitUntil } from '../../harness/wait.ts';
import type { ReplicaLog } from '../checker/check-logs.ts';
import { checkRestoredLogs, checkRestoredTransactions } from '../checker/check-restore.ts';
import { readReplicaLogs } from '../checker/read-logs.ts';
import type { Violation } from '../checker/violation.ts';
import type { ChaosCluster } from '../cluster/chaos-cluster.ts';
import type { Dice } from '../cluster/power-loss.ts';
import { TransactionalClients, type TransactionsHistory } from './transactions/transactional-clients.ts';

/** For the transactional topics. The plain one stays on the disks, where its replicas are compared. */
export const tieredSettings = { 'remote.storage.enable': 'true', 'local.retention.ms': '1000' };

export function storeOf({ directory }: ChaosCluster): string {
  return join(directory, 'store');
}

/** What the cluster had before it lost its disks. */
export interface LostCluster {
  readonly topic: string;
  readonly logs: readonly ReplicaLog[];
  readonly transactions: TransactionsHistory;
}

/** The backup of a cell, in a directory that all nodes share. */
export class CellBackup {
  readonly #cluster: ChaosCluster;
  readonly #dice: Dice;
  readonly #note: (text: string) => void;
  #clients: TransactionalClients | undefined;

  constructor(cluster: ChaosCluster, dice: Dice, note: (text: string) => void) {
    this.#cluster = cluster;
    this.#dice = dice;
    this.#note = note;
  }

  async enable(): Promise<void> {
    const cluster = this.#cluster;
    const options = ['--interval', '1s', '--bootstrap-server', cluster.bootstrapServers];
    await cluster.tool('naru', 'backup', 'enable', storeOf(cluster), ...options);
  }

  /** Whether another point becomes complete. */
  continues(): Promise<boolean> {
    const { length } = this.#completePoints();
    return waitUntil(() => this.#completePoints().length > length, 60_000, 200);
  }

  /** Replaces the disks of the stopped nodes, restores a random point, and continues the exactly-once copy. */
  async restore({ topic, logs, transactions }: LostCluster): Promise<Violation[]> {
    const cluster = this.#cluster;
    const { point, earlierMs } = this.#choosePoint(transactions);
    const [first = '', ...others] = cluster.nodes.map(({ name }) => name);
    for (const { directory } of cluster.nodes) {
      renameSync(join(directory, 'data'), join(directory, 'lost'));
      // The shim that traces syncs needs the directory when the process starts.
      mkdirSync(join(directory, 'data'));
    }
    const stored = this.#files().join();
    const options = ['--point', `${point.round}`, '--config', cluster.coordinatorFile(first)];
    this.#note(await cluster.tool('naru', 'backup', 'restore', storeOf(cluster), ...options));
    await cluster.node(first).start();
    await cluster.startNodes(others);

    const { network, bootstrapServers: servers } = cluster;
    const directory = join(cluster.directory, 'restored');
    mkdirSync(directory);
    this.#clients = new TransactionalClients({ network, directory, servers, dice: this.#dice, note: this.#note });
    await this.#clients.startWithoutWriters();
    await this.#clients.finish();
    const brokers = cluster.namesOf('broker');
    await Promise.all(brokers.map((name) => cluster.node(name).stop()));
    return [
      ...checkRestoredLogs(logs, readReplicaLogs(cluster.directory, brokers, topic), this.#files().join() !== stored),
      ...checkRestoredTransactions(transactions, this.#clients.history, earlierMs),
    ];
  }

  async close(): Promise<void> {
    await this.#clients?.close();
  }

  /** Prefers a point from while the writers ran. `earlierMs` is a monotonic time before its cut. */
  #choosePoint({ events }: TransactionsHistory): { point: ListedPoint; earlierMs: number } {
    const clockOffsetMs = Date.now() - monotonicMs();
    const times = events.map(({ atMs }) => atMs).sort((a, b) => a - b);
    const wantedMs = times[Math.floor(this.#dice() * times.length)] ?? 0;
    const points = this.#completePoints();
    const point = points.find(({ timeMs }) => timeMs - clockOffsetMs > wantedMs) ?? (points.at(-1) as ListedPoint);
    const parent = points.find(({ hash }) => hash === point.parentHash);
    return { point, earlierMs: (parent?.timeMs ?? 0) - clockOffsetMs };
  }

  #completePoints(): ListedPoint[] {
    const points = this.#files().flatMap((path) => parsePointName(path.split('/points/')[1] ?? '') ?? []);
    return points.filter(({ kind }) => kind !== 'partial');
  }

  #files(): string[] {
    return readdirSync(storeOf(this.#cluster), { recursive: true, encoding: 'utf8' }).sort();
  }
}
