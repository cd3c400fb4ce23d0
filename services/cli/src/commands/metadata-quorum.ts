import type { QuorumInfo, QuorumReplicaState } from '@naru/client';
import { type Command, CommandError } from '../command.ts';
import { bootstrapFlags, controllerFlag, withClient } from '../connection.ts';
import { parseFlags, UsageError } from '../flags.ts';
import { tabbedTable } from '../table.ts';

const flags = {
  ...bootstrapFlags,
  ...controllerFlag,
  status: { kind: 'switch', doc: 'Print a summary of the quorum' },
  replication: { kind: 'switch', doc: 'Print the position of each node in the metadata log' },
  'human-readable': { kind: 'switch', doc: 'With --replication: print times relative to now' },
} as const;

export const command: Command<typeof flags> = {
  name: 'metadata-quorum',
  summary: 'Describes the quorum of coordinators. The brokers are listed as observers.',
  usage: 'kafka-metadata-quorum.sh --bootstrap-server <host:port> describe --status|--replication',
  flags,
  actions: ['describe'],
  run: async (argv) => {
    if (argv.some((word) => /^(add|remove|unregister)-controller$/.test(word))) {
      throw new CommandError(
        "the quorum consists of coordinators; use 'naru coordinator add', 'naru coordinator remove' or 'naru coordinator replace' (docs/operations/coordinators.md)",
      );
    }
    const { values, positional } = parseFlags(flags, argv, 1);
    if (positional[0] !== 'describe') throw new UsageError('specify the action describe');
    if (values.status === values.replication) throw new UsageError('specify either --status or --replication');
    if (values.status && values['human-readable']) throw new UsageError('--human-readable needs --replication');
    return withClient(values, {}, async (client) => {
      const admin = client.admin();
      const [{ clusterId }, quorum] = await Promise.all([admin.describeCluster(), admin.describeMetadataQuorum()]);
      const nowMs = values['human-readable'] ? Date.now() : undefined;
      process.stdout.write(values.status ? statusText(clusterId, quorum) : replicationText(quorum, nowMs));
      return 0;
    });
  },
};

/** As in Kafka's tool, unknown values are printed as -1. */
const unknown = -1;

function leaderOf({ leaderId, voters }: QuorumInfo): QuorumReplicaState | undefined {
  return voters.find(({ replicaId }) => replicaId === leaderId);
}

function lagOf(quorum: QuorumInfo, { logEndOffset = BigInt(unknown) }: QuorumReplicaState): number {
  // The nodes are asked at slightly different times, so a follower can appear to be ahead.
  return Math.max(0, Number((leaderOf(quorum)?.logEndOffset ?? quorum.highWatermark) - logEndOffset));
}

function statusText(clusterId: string, quorum: QuorumInfo): string {
  const [slowest] = quorum.voters.toSorted((a, b) => lagOf(quorum, b) - lagOf(quorum, a));
  const [leaderMs, slowestMs] = [leaderOf(quorum)?.lastCaughtUpTimestamp, slowest?.lastCaughtUpTimestamp];
  const voterText = ({ replicaId }: QuorumReplicaState): string => {
    const endpoints = quorum.nodes.find(({ nodeId }) => nodeId === replicaId)?.endpoints ?? [];
    const addresses = endpoints.map(({ name, host, port }) => JSON.stringify(`${name}://${host}:${port}`));
    return `{"id": ${replicaId}${addresses.length === 0 ? '' : `, "endpoints": [${addresses.join(', ')}]`}}`;
  };
  const fields = {
    ClusterId: clusterId,
    LeaderId: quorum.leaderId,
    LeaderEpoch: quorum.leaderEpoch,
    HighWatermark: quorum.highWatermark,
    MaxFollowerLag: slowest === undefined ? 0 : lagOf(quorum, slowest),
    MaxFollowerLagTimeMs: leaderMs === undefined || slowestMs === undefined ? unknown : leaderMs - slowestMs,
    CurrentVoters: `[${quorum.voters.map(voterText).join(', ')}]`,
    CurrentObservers: `[${quorum.observers.map(({ replicaId }) => `{"id": ${replicaId}}`).join(', ')}]`,
  };
  return Object.entries(fields)
    .map(([name, value]) => `${`${name}:`.padEnd(24)}${value}\n`)
    .join('');
}

/** Kafka prints this directory id for a node that has none. */
const noDirectoryId = 'AAAAAAAAAAAAAAAAAAAAAA';

/** With `nowMs`, the times are relative to it. */
function replicationText(quorum: QuorumInfo, nowMs: number | undefined): string {
  const time = (ms: number | undefined): string =>
    ms === undefined || nowMs === undefined ? `${ms ?? unknown}` : `${Math.max(0, nowMs - ms)} ms ago`;
  const rowOf = (status: string) => (replica: QuorumReplicaState) => [
    `${replica.replicaId}`,
    noDirectoryId,
    `${replica.logEndOffset ?? unknown}`,
    `${lagOf(quorum, replica)}`,
    time(replica.lastFetchTimestamp),
    time(replica.lastCaughtUpTimestamp),
    status,
  ];
  const leader = leaderOf(quorum);
  const rows = [
    ['NodeId', 'DirectoryId', 'LogEndOffset', 'Lag', 'LastFetchTimestamp', 'LastCaughtUpTimestamp', 'Status'],
    ...quorum.voters.filter((voter) => voter === leader).map(rowOf('Leader')),
    ...quorum.voters.filter((voter) => voter !== leader).map(rowOf('Follower')),
    ...quorum.observers.map(rowOf('Observer')),
  ];
  return tabbedTable(rows);
}
