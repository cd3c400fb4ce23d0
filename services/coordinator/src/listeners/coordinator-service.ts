import {
  coordinatorMethods,
  quorumMethods,
  RpcError,
  type ServiceBinding,
  stream,
  unary,
  coordinator as wire,
} from '@naru/rpc';
import type { MembershipChange, QuorumMember } from '../quorum/state-machine.ts';
import { treeIdOf } from '../tree/identity.ts';
import { acceptSession } from './accept-session.ts';
import type { ElectionWaits } from './election-waits.ts';
import type { RecoveryElection } from './recovery-election.ts';
import type { SessionRelays } from './session-relay.ts';
import { type SessionServices, SessionStream } from './session-stream.ts';

export interface ClientServices extends SessionServices {
  readonly hostId?: string;
  /** The bind address, if other hosts on an untrusted network are admitted without authentication. */
  readonly openHost?: string | undefined;
  /** The ids in the setting `members`. */
  readonly configuredIds?: readonly number[];
  /** The text of the condition `no-leader`. */
  readonly trouble?: () => string | undefined;
  readonly health?: { describe(): wire.NodeHealth };
  readonly recovery: RecoveryElection;
  readonly relays: SessionRelays;
  readonly elections: ElectionWaits;
}

/** The methods of the client port. The leader serves sessions, and every coordinator serves status requests. */
export function coordinatorService(services: ClientServices, version: string): readonly ServiceBinding[] {
  const { roles, recovery, relays } = services;
  return [
    stream(coordinatorMethods.session, (each, { peer }) => {
      acceptSession(each, (connect) => {
        allow(roles.refuseClient(peer) ?? refuseOtherCluster(services, connect));
        recovery.noteClient(connect);
        return relays.open(each, connect, peer) ?? new SessionStream(each, services, peer);
      });
    }),
    unary(coordinatorMethods.status, async ({ withConditions, election }, call) => {
      allow(roles.refuseClient(call.peer));
      const hasWaited = election && (await services.elections.wait(election, call.signal));
      return {
        ...statusOf(services, version),
        hasWaited,
        health: withConditions ? services.health?.describe() : undefined,
      };
    }),
    unary(coordinatorMethods.changeMembership, (request, { peer }) => {
      allow(roles.refuseAdministration(peer));
      return changeMembership(services, request);
    }),
    unary(coordinatorMethods.transferLeadership, (request, { peer }) => {
      allow(roles.refuseAdministration(peer));
      return transferLeadership(services, request);
    }),
    unary(coordinatorMethods.forceElection, (_, { peer }) => {
      allow(roles.refuseAdministration(peer));
      services.log.forceElection('requested by an operator', { countsReplaced: true });
      return {};
    }),
  ];
}

/**
 * Serves relayed sessions on the leader's peer port. That port opens before the components that serve sessions exist,
 * and `current` returns undefined until then.
 */
export function relayService(current: () => SessionServices | undefined): ServiceBinding {
  return stream(quorumMethods.relay, (each, { peer }) => {
    acceptSession(each, (connect) => {
      const { relayedSubject } = connect;
      const services = current();
      if (services === undefined) throw new RpcError('unavailable', 'the coordinator is starting');
      const client = relayedSubject === undefined ? undefined : { subject: relayedSubject, names: [] };
      allow(services.roles.refuseRelay(peer, client) ?? refuseOtherCluster(services, connect));
      return new SessionStream(each, services, client);
    });
  });
}

function refuseOtherCluster({ machine }: SessionServices, { treeId }: wire.Connect): string | undefined {
  if (treeId === undefined || treeId === (treeIdOf(machine.tree) ?? treeId)) return undefined;
  return 'the address leads to a coordinator of another cluster; if this lasts, check the DNS and its data directory';
}

function allow(refusal: string | undefined): void {
  if (refusal !== undefined) throw new RpcError('permission-denied', refusal);
}

export function statusOf(
  { log, machine, hostId, openHost, configuredIds, trouble }: ClientServices,
  version: string,
): wire.StatusResponse {
  const status = log.status();
  return {
    nodeId: status.nodeId,
    clusterId: status.clusterId,
    role: status.role,
    term: status.term,
    leaderId: status.leader,
    leaderAddress: status.leaderAddress,
    commitIndex: status.commitIndex,
    appliedZxid: status.appliedIndex,
    sessions: machine.tree.sessions.size,
    znodes: machine.tree.znodes.size,
    watches: machine.watches.size,
    members: status.members.map(memberMessage),
    isChanging: status.isChanging,
    isUnconfirmed: status.standing !== 'confirmed',
    treeId: treeIdOf(machine.tree),
    configuredIds: configuredIds?.join(),
    trouble: trouble?.(),
    version,
    hostId,
    openHost,
  };
}

async function changeMembership(
  { log }: SessionServices,
  request: wire.ChangeMembershipRequest,
): Promise<wire.ChangeMembershipResponse> {
  const outcome = await log.changeMembership(changeOf(request));
  if (outcome.ok) return { members: outcome.members.map(memberMessage) };
  switch (outcome.reason) {
    case 'invalid':
      throw new RpcError('invalid-argument', 'the change is not valid for the current members');
    case 'change-pending':
      throw new RpcError('failed-precondition', 'another change, or the first entry of the term, is not committed yet');
    case 'not-caught-up':
      throw new RpcError('failed-precondition', 'the learner has not caught up with the log; retry when it has');
    case 'not-leader':
      throw new RpcError('failed-precondition', `not the leader; the leader is node ${outcome.leader}`);
    case 'leadership-lost':
    case 'closed':
      throw new RpcError('unavailable', 'the outcome of the change is unknown: leadership was lost');
  }
}

function changeOf({ kind, member }: wire.ChangeMembershipRequest): MembershipChange {
  if (member === undefined || member.id <= 0)
    throw new RpcError('invalid-argument', 'a change needs a member with an id');
  const { id, peerAddress, clientAddress } = member;
  switch (kind) {
    case wire.ChangeMembershipRequest_Kind.KIND_ADD_LEARNER:
      return { kind: 'add-learner', member: { id, peerAddress, clientAddress } };
    case wire.ChangeMembershipRequest_Kind.KIND_PROMOTE:
      return { kind: 'promote', id };
    case wire.ChangeMembershipRequest_Kind.KIND_REMOVE:
      return { kind: 'remove', id };
    default:
      throw new RpcError('invalid-argument', `unknown kind of change ${kind}`);
  }
}

async function transferLeadership(
  { log }: SessionServices,
  { to }: wire.TransferLeadershipRequest,
): Promise<wire.TransferLeadershipResponse> {
  const outcome = await log.transferLeadership(to);
  if (!outcome.ok)
    throw new RpcError('failed-precondition', `leadership was not transferred; the leader is node ${outcome.leader}`);
  return {};
}

function memberMessage({ id, peerAddress, clientAddress, voter }: QuorumMember): wire.Member {
  return { id, peerAddress, clientAddress, voter };
}
