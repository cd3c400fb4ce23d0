import { forceElection, transferLeadership } from '@naru/coordinator-client';
import { sleep } from '@naru/runtime';
import { createCoordinator } from '../coordinator.ts';
import { initialMembers, parseCoordinatorConfig } from '../coordinator-config.ts';
import { NodeDirectory, quarantineFiles } from '../quorum/node-directory.ts';
import { AdministrationError } from './errors.ts';
import { leaderAmong, type QuorumClient, type Running } from './quorum-client.ts';

/** Time for one coordinator's campaign before the next one is asked. */
const campaignMs = 500;
const electionTimeoutMs = 30_000;

/**
 * Adds the coordinator of the settings as a learner. It becomes a voter only when it runs and has caught up, so a node
 * that never starts cannot cost the quorum its majority. After a failure at any point the call can be repeated.
 */
export async function addCoordinator(client: QuorumClient): Promise<void> {
  const { self, report } = client;
  if (client.addresses.length === 1) {
    throw new AdministrationError("'members' must list the running coordinators and the new one");
  }
  const leader = await client.leader();
  const taken = leader.members.find(({ id, peerAddress }) => (id === self.id) !== (peerAddress === self.peerAddress));
  if (taken !== undefined) {
    throw new AdministrationError(
      `coordinator ${taken.id} is a member at ${taken.peerAddress}; a new coordinator needs a node.id and an address of its own`,
    );
  }
  const existing = leader.members.find(({ id }) => id === self.id);
  if (existing?.voter) return report(`coordinator ${self.id} is already a voter; nothing was changed`);
  const running = (await client.running()).find(({ nodeId }) => nodeId === self.id);
  if (running?.treeId !== undefined && running.treeId !== leader.treeId) {
    throw new AdministrationError(`coordinator ${self.id} runs with the data of another cluster; stop it first`);
  }
  if (running === undefined) await client.whileStopped('adding it', () => prepareDirectory(client));
  const added = (await client.change('add-learner', self)).members.find(({ id }) => id === self.id);
  if (added !== undefined && added.peerAddress !== self.peerAddress) {
    await client.change('remove', self);
    throw new AdministrationError(otherAddress(self.id, added.peerAddress));
  }
  if (running === undefined) {
    return report(`coordinator ${self.id} was added; start it, and it becomes a voter when it has copied the state`);
  }
  report(`coordinator ${self.id} was added; ${votersText(await client.change('promote', self))}`);
}

function otherAddress(id: number, address: string): string {
  return `the leader expects coordinator ${id} at ${address}; for another address, use a new node.id, or update 'members' of the other coordinators and restart them`;
}

/** Records that the node is not an initial voter, so that new nodes can never start a cluster of their own. */
async function prepareDirectory({ runtime: { disk }, config, report }: QuorumClient): Promise<void> {
  const { 'node.id': nodeId, 'cluster.id': clusterId, 'data.dir': path } = config;
  const bootstrapVoters = initialMembers(config).flatMap(({ id }) => (id === nodeId ? [] : id));
  const quarantine = await quarantineFiles(disk, path);
  if (quarantine !== undefined) report(`its old files are in ${quarantine}; they can be deleted`);
  await new NodeDirectory(disk, path, { nodeId, clusterId, bootstrapVoters }).claim();
}

/** Removes a running or lost coordinator, unless the remaining voters would lack a running majority. */
export async function removeCoordinator(client: QuorumClient, id: number): Promise<void> {
  const leader = await client.leader();
  const member = leader.members.find((each) => each.id === id);
  if (member === undefined) throw new AdministrationError(`coordinator ${id} is not a member; ${votersText(leader)}`);
  const remaining = leader.members.filter((each) => each.voter && each.id !== id).map((each) => each.id);
  if (remaining.length === 0) {
    throw new AdministrationError(`coordinator ${id} is the only voter; add another coordinator first`);
  }
  const following = (await client.running()).filter(
    (each) => remaining.includes(each.nodeId) && each.leaderId !== 0 && !each.isUnconfirmed,
  );
  const [successor] = following;
  if (successor === undefined || following.length <= remaining.length / 2) {
    const missing = remaining.filter((each) => !following.some(({ nodeId }) => nodeId === each));
    throw new AdministrationError(
      `without coordinator ${id}, only ${following.length} of ${remaining.length} voters would be ready, which is not a majority; first start or remove coordinator ${missing.join(', ')}`,
    );
  }
  // A leader can also remove itself, but its clients then wait for an election.
  if (leader.nodeId === id) await transferLeadership(client.secured, leader.address, successor.nodeId).catch(() => {});
  client.report(`coordinator ${id} was removed; ${votersText(await client.change('remove', member))}`);
}

function votersText({ members }: Running): string {
  return `the voters are ${members.flatMap(({ id, voter }) => (voter ? id : [])).join(', ')}`;
}

/**
 * Replaces the state of a stopped coordinator with a copy from the others: removes it from the quorum, quarantines its
 * files, runs it as a learner and promotes it. After a failure it can be repeated.
 */
export async function replaceCoordinator(client: QuorumClient): Promise<void> {
  const { self, report, runtime } = client;
  if (client.addresses.length === 1) {
    throw new AdministrationError(
      `coordinator ${self.id} is the only one, so no other node has a copy of its state; docs/operations/recovery.md says what can be recovered`,
    );
  }
  await client.whileStopped('replacing it', async () => {
    const known = (await client.leader()).members.find(({ id }) => id === self.id);
    // The two addresses may be different names of one host.
    if (known && known.peerAddress !== self.peerAddress) report(otherAddress(self.id, known.peerAddress));
    await client.change('remove', self);
    report(`coordinator ${self.id} was removed from the quorum`);
    await prepareDirectory(client);
  });
  const { remarks: _, ...config } = client.config;
  const members = config.members.filter((text) => !text.startsWith(`${self.id}@`));
  const joining = parseCoordinatorConfig({ ...config, join: true, members, 'metrics.port': -1 });
  const node = await createCoordinator(runtime, joining);
  try {
    await client.change('add-learner', self);
    report('copying the state of the other coordinators');
    await client.change('promote', self);
  } finally {
    await node.close();
  }
  report(`coordinator ${self.id} is a voter again; start it as usual`);
}

/**
 * Stops waiting for missing coordinators (row 70). The running coordinators are asked to campaign in turn. As in every
 * election, a candidate can win only if its log is at least as up to date as the logs of its voters.
 */
export async function electCoordinator(client: QuorumClient): Promise<void> {
  const { clock, timers } = client.runtime;
  const endMs = clock.monotonicMs() + electionTimeoutMs;
  for (let attempt = 0; clock.monotonicMs() < endMs; attempt++) {
    const running = await client.running();
    const leader = leaderAmong(running)?.nodeId;
    if (leader !== undefined) {
      const outcome = attempt === 0 ? 'is already the leader; nothing was changed' : 'was elected';
      return client.report(`coordinator ${leader} ${outcome}`);
    }
    const voters = running[0]?.members.filter(({ voter }) => voter).length ?? client.addresses.length;
    const candidate = running[attempt % running.length];
    if (candidate === undefined || running.length <= voters / 2) {
      throw new AdministrationError(
        `only ${running.length} of ${voters} coordinators respond (${client.addresses.join(', ')}); start a majority of them or, if they are lost, run 'naru coordinator recover'`,
      );
    }
    await forceElection(client.secured, candidate.address);
    await sleep(timers, campaignMs);
  }
  throw new AdministrationError(
    `no leader was elected in ${electionTimeoutMs / 1_000} s; check that the coordinators can reach each other's peer ports`,
  );
}
