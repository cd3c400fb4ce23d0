import { coordinatorMethods, createRpc, type RpcChannel, coordinator as wire } from '@naru/rpc';
import type { Runtime } from '@naru/runtime';
import { parseAddress } from './server-list.ts';

/** The status of a coordinator, including its view of the quorum. */
export type CoordinatorStatus = wire.StatusResponse;
export type QuorumMember = wire.Member;

export type MembershipChangeKind = 'add-learner' | 'promote' | 'remove';

const defaultTimeoutMs = 3_000;

/**
 * Returns the status of one coordinator, regardless of its role. Fails with `RpcError` `unavailable` if no coordinator
 * responds at `address`.
 */
export function coordinatorStatus(
  runtime: Runtime,
  address: string,
  options: { readonly timeoutMs?: number; readonly withConditions?: boolean } = {},
): Promise<CoordinatorStatus> {
  const { timeoutMs = defaultTimeoutMs, withConditions } = options;
  return withChannel(runtime, address, timeoutMs, (channel) =>
    channel.call(coordinatorMethods.status, { withConditions }, { timeoutMs }),
  );
}

/**
 * Asks the leader at `address` to transfer leadership to node `to`. Fails with `RpcError` `failed-precondition` if the
 * node is not the leader.
 */
export async function transferLeadership(runtime: Runtime, address: string, to: number): Promise<void> {
  const timeoutMs = 10_000;
  await withChannel(runtime, address, timeoutMs, (channel) =>
    channel.call(coordinatorMethods.transferLeadership, { to }, { timeoutMs }),
  );
}

/**
 * Makes the coordinator at `address` campaign with a simple majority, without waiting for missing coordinators. Has no
 * effect while there is a leader.
 */
export async function forceElection(runtime: Runtime, address: string): Promise<void> {
  await withChannel(runtime, address, defaultTimeoutMs, (channel) =>
    channel.call(coordinatorMethods.forceElection, {}, { timeoutMs: defaultTimeoutMs }),
  );
}

/** Asks the leader at `address` for one membership change. Resolves with the resulting members. */
export async function changeMembership(
  runtime: Runtime,
  address: string,
  kind: MembershipChangeKind,
  member: QuorumMember,
): Promise<readonly QuorumMember[]> {
  const timeoutMs = 30_000;
  const request = { kind: kinds[kind], member };
  const { members } = await withChannel(runtime, address, timeoutMs, (channel) =>
    channel.call(coordinatorMethods.changeMembership, request, { timeoutMs }),
  );
  return members;
}

const kinds = {
  'add-learner': wire.ChangeMembershipRequest_Kind.KIND_ADD_LEARNER,
  promote: wire.ChangeMembershipRequest_Kind.KIND_PROMOTE,
  remove: wire.ChangeMembershipRequest_Kind.KIND_REMOVE,
} as const;

async function withChannel<T>(
  runtime: Runtime,
  address: string,
  timeoutMs: number,
  call: (channel: RpcChannel) => Promise<T>,
): Promise<T> {
  const channel = await createRpc(runtime).connect(parseAddress(address), { timeoutMs });
  try {
    return await call(channel);
  } finally {
    await channel.close();
  }
}
