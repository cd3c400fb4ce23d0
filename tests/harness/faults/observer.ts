/**
 * The harness's view of the cluster. It is a separate process, because it must be in the nodes' network. It watches the
 * coordinators' tree and reports every change of leaders, ISRs and the controller. It also creates the topic and
 * requests the coordinators' roles.
 */

import { connect, type Socket } from 'node:net';
import { Client, type NewTopic } from '@naru/client';
import {
  type CoordinatorSession,
  changeMembership,
  coordinatorStatus,
  type MembershipChangeKind,
  openSession,
  type QuorumMember,
  transferLeadership,
  type WatchChange,
  type Znode,
} from '@naru/coordinator-client';
import { createNodeRuntime } from '@naru/runtime/node';
import { serveRequests } from './agent.ts';
import { monotonicMs } from './monotonic.ts';

export interface PartitionChange {
  readonly kind: 'partition';
  readonly atMs: number;
  readonly topic: string;
  readonly partition: number;
  readonly leader: number;
  readonly leaderEpoch: number;
  readonly isr: readonly number[];
  readonly elr: readonly number[];
}

/** `broker` is a broker id; -1 if there is no controller. */
export type ClusterChange =
  | PartitionChange
  | { readonly kind: 'controller'; readonly atMs: number; readonly broker: number }
  | { readonly kind: 'broker'; readonly atMs: number; readonly broker: number; readonly isRegistered: boolean };

export type ObserverRequest =
  | { readonly id: number; readonly command: 'watch'; readonly coordinators: readonly string[] }
  | { readonly id: number; readonly command: 'create-topic'; readonly servers: string; readonly topic: NewTopic }
  /** Replaces the idle connections to the brokers. Responds with the number that were opened. */
  | { readonly id: number; readonly command: 'hold-connections'; readonly servers: string; readonly count: number }
  /** Responds when the watch has caught up. */
  | { readonly id: number; readonly command: 'refresh' }
  /** Starts the reassignment of a partition. */
  | {
      readonly id: number;
      readonly command: 'reassign';
      readonly servers: string;
      readonly topic: string;
      readonly partition: number;
      readonly replicas: readonly number[];
    }
  /** A membership change of the coordinators, sent to their leader. */
  | {
      readonly id: number;
      readonly command: 'change-members';
      readonly leader: string;
      readonly change: MembershipChangeKind;
      readonly member: QuorumMember;
    }
  | { readonly id: number; readonly command: 'transfer-leadership'; readonly leader: string; readonly to: number }
  /** Responds with the Raft term of one coordinator. */
  | { readonly id: number; readonly command: 'term'; readonly coordinator: string }
  /** Responds with the number of the coordinators' leader, 0 if there is none. */
  | { readonly id: number; readonly command: 'coordinator-leader'; readonly coordinators: readonly string[] };

export type ObserverMessage = { readonly changes: readonly ClusterChange[] };

const runtime = createNodeRuntime();
const idleConnections: Socket[] = [];
let current: CoordinatorSession | undefined;

function report(changes: readonly ClusterChange[]): void {
  if (changes.length > 0) process.send?.({ changes } satisfies ObserverMessage);
}

function changeOf(path: string, data: Uint8Array | undefined): ClusterChange | undefined {
  const atMs = monotonicMs();
  const broker = /^\/brokers\/ids\/(\d+)$/.exec(path);
  if (broker !== null) return { kind: 'broker', atMs, broker: Number(broker[1]), isRegistered: data !== undefined };
  const json = data === undefined || data.length === 0 ? undefined : JSON.parse(Buffer.from(data).toString());
  if (path === '/controller') return { kind: 'controller', atMs, broker: json?.brokerid ?? -1 };
  const partition = /^\/brokers\/topics\/([^/]+)\/partitions\/(\d+)\/state$/.exec(path);
  if (partition === null || json === undefined) return undefined;
  return {
    kind: 'partition',
    atMs,
    topic: partition[1] as string,
    partition: Number(partition[2]),
    leader: json.leader,
    leaderEpoch: json.leader_epoch,
    isr: json.isr,
    elr: json.elr,
  };
}

function isChange(change: ClusterChange | undefined): change is ClusterChange {
  return change !== undefined;
}

async function watch(coordinators: readonly string[]): Promise<void> {
  const session = await openSession(runtime, { servers: coordinators, timeoutMs: 30_000 });
  current = session;
  for (const path of ['/brokers', '/controller']) {
    session.watch(
      path,
      { recursive: true },
      {
        onSnapshot: (nodes: readonly Znode[]) =>
          report(nodes.map((node) => changeOf(node.path, node.data)).filter(isChange)),
        onChanges: (changes: readonly WatchChange[]) =>
          report(
            changes
              .map((change) =>
                change.kind === 'deleted'
                  ? changeOf(change.path, undefined)
                  : changeOf(change.node.path, change.node.data),
              )
              .filter(isChange),
          ),
      },
    );
  }
  session.onState((state) => {
    if (state === 'expired') void watch(coordinators);
  });
}

async function createTopic(servers: string, topic: NewTopic): Promise<void> {
  await using client = new Client({ 'bootstrap.servers': servers });
  await client.admin({ 'default.api.timeout.ms': 20_000 }).createTopics([topic]).orThrow();
}

async function holdConnections(servers: string, count: number): Promise<number> {
  for (const socket of idleConnections.splice(0)) socket.destroy();
  let opened = 0;
  for (const server of servers.split(',')) {
    const [host, port] = server.split(':') as [string, string];
    for (let i = 0; i < count; i++) {
      const socket = connect({ host, port: Number(port) }).resume();
      idleConnections.push(socket);
      const isOpen = await new Promise((resolve) => {
        socket.once('connect', () => resolve(true)).on('error', () => resolve(false));
      });
      if (isOpen) opened++;
    }
  }
  return opened;
}

async function reassign(request: ObserverRequest & { command: 'reassign' }): Promise<void> {
  const { servers, topic, partition, replicas } = request;
  await using client = new Client({ 'bootstrap.servers': servers });
  const admin = client.admin({ 'default.api.timeout.ms': 20_000 });
  await admin.alterPartitionReassignments([{ topic, partition, replicas }]).orThrow();
}

async function coordinatorLeader(coordinators: readonly string[]): Promise<number> {
  const statuses = await Promise.all(
    coordinators.map((address) => coordinatorStatus(runtime, address, { timeoutMs: 1_500 }).catch(() => undefined)),
  );
  // A former leader that is isolated may still report that role, so take the one with the highest term.
  const leaders = statuses
    .map((status, i) => ({ status, number: i + 1 }))
    .filter(({ status }) => status?.role === 'leader')
    .sort((a, b) => Number(b.status?.term) - Number(a.status?.term));
  return leaders[0]?.number ?? 0;
}

async function handle(request: ObserverRequest): Promise<number> {
  switch (request.command) {
    case 'watch':
      await watch(request.coordinators);
      return 0;
    case 'create-topic':
      await createTopic(request.servers, request.topic);
      return 0;
    case 'hold-connections':
      return holdConnections(request.servers, request.count);
    case 'refresh':
      // The read waits while the session is suspended. The watch resumes earlier, on the same stream.
      await current?.getData('/controller');
      return 0;
    case 'reassign':
      await reassign(request);
      return 0;
    case 'change-members':
      return (await changeMembership(runtime, request.leader, request.change, request.member)).length;
    case 'transfer-leadership':
      await transferLeadership(runtime, request.leader, request.to);
      return 0;
    case 'term':
      return Number((await coordinatorStatus(runtime, request.coordinator)).term);
    case 'coordinator-leader':
      return coordinatorLeader(request.coordinators);
  }
}

serveRequests(handle);
