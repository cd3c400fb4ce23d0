import type { Logger } from '@naru/observability';
import { type Configuration, type Message, membersMax, membersOf, type NodeId, type Raft } from '@naru/raft';
import {
  identityService,
  type NodeIdentity,
  type quorum,
  type Rpc,
  type RpcServer,
  type ServiceBinding,
} from '@naru/rpc';
import { type Address, assert, formatAddress, type NetworkListenOptions, type Runtime } from '@naru/runtime';
import { DuplicateProcesses } from './duplicate-processes.ts';
import { GenerationFence, type Lineage } from './generation-fence.ts';
import { type Membership, parseAddress } from './membership.ts';
import { PeerLink } from './peer-link.ts';
import { peerService, type RefusePeer } from './peer-server.ts';
import type { SlowVoters } from './slow-voters.ts';
import type { StoredSnapshot } from './snapshot-store.ts';
import type { ReceivedSnapshot } from './snapshot-transfer.ts';
import type { Duplicates, UnreachablePeer } from './state-machine.ts';

/** Time for a leader whose stream broke to reconnect, plus a random part of the spread. */
const leaderGraceMs = 100;
const leaderGraceSpreadMs = 150;
/** Delay of the first campaign after a majority is connected, plus a random part of the spread. */
const firstCampaignMs = 20;
const firstCampaignSpreadMs = 180;

export interface PeersOptions {
  readonly runtime: Runtime;
  readonly rpc: Rpc;
  readonly nodeId: NodeId;
  readonly clusterId: string;
  readonly listenAddress: Address | undefined;
  readonly listening: NetworkListenOptions;
  readonly refusePeer: RefusePeer;
  readonly services: readonly ServiceBinding[];
  readonly membership: Membership;
  readonly raft: Raft;
  readonly slowVoters: SlowVoters | undefined;
  readonly lineage: Lineage | undefined;
  readonly logger: Logger;
  /** Whether all committed entries are applied. */
  isApplied(): boolean;
  /** Runs an event on Raft and schedules its effects. */
  guard(event: () => void): void;
  receiveSnapshot(received: ReceivedSnapshot): void;
  /** Reads the newest durable snapshot. */
  readSnapshot(): Promise<StoredSnapshot | undefined>;
}

/** Manages the connections to and from the other coordinators, and their effect on elections. */
export class Peers {
  readonly #options: PeersOptions;
  readonly #raft: Raft;
  readonly #fence: GenerationFence | undefined;
  readonly #duplicates: DuplicateProcesses;
  readonly #links = new Map<NodeId, PeerLink>();
  /** Time of the last message of each peer, by the monotonic clock. */
  readonly #lastFrom = new Map<NodeId, number>();
  #server: RpcServer | undefined;
  #linkedConfiguration: Configuration | undefined;
  #campaignPlanned = false;
  #closed = false;

  constructor(options: PeersOptions) {
    this.#options = options;
    this.#raft = options.raft;
    this.#duplicates = new DuplicateProcesses(options.raft, options.runtime.clock);
    const onSuperseded = (from: NodeId): void => {
      options.logger.warn({ from }, 'the coordinators were restored; their state replaces the state of this node');
      options.guard(() => this.#raft.stepDown());
    };
    this.#fence = options.lineage && new GenerationFence(options.lineage, options.isApplied, onSuperseded);
  }

  /** Listens, then connects to all members. Fails with `NetworkError` if the port is in use. */
  async start(): Promise<void> {
    const { rpc, nodeId, clusterId, logger, listenAddress, listening, refusePeer, receiveSnapshot } = this.#options;
    const address = listenAddress ?? parseAddress(this.#ownAddress());
    assert(address !== undefined, 'the address to listen on is known');
    const service = peerService({
      nodeId,
      clusterId,
      logger,
      refusePeer,
      fence: this.#fence,
      onPeer: (peer, from, hasFreePort) =>
        hasFreePort ? this.#followPort(peer, from) : this.#linkUnknownPeer(peer, from),
      onLost: (peer) => this.#onPeerLost(peer),
      onMessage: (message, pace) => this.#receive(message, pace),
      isFromDuplicate: (message) => this.#duplicates.isFromDuplicate(message),
      onSnapshot: (received) => receiveSnapshot(received),
      onUnsupported: (peer, reason) => this.#links.get(peer)?.markUnusable(reason),
    });
    const identity = identityService(() => this.#identityOf(nodeId));
    this.#server = await rpc.serve(address, [service, identity, ...this.#options.services], listening);
    this.updateLinks();
    this.#campaignWhenConnected();
  }

  send(message: Message): void {
    this.#links.get(message.to)?.send(message, this.#options.slowVoters?.stamp(message));
  }

  connected(peer: NodeId): boolean {
    return this.#links.get(peer)?.connected ?? false;
  }

  unreachable(): readonly UnreachablePeer[] {
    // A removed coordinator that campaigned before it was stopped still has a link.
    const members = membersOf(this.#raft.configuration);
    return [...this.#links].flatMap(([id, { failure, address }]) => {
      if (!members.includes(id)) return [];
      return failure === undefined ? [] : [{ id, address: formatAddress(address), reason: failure }];
    });
  }

  duplicates(): Duplicates {
    const stale = [...this.#links].filter(([id]) => this.#duplicates.isStale(id));
    return {
      witness: this.#duplicates.witness,
      replacedPeers: stale.map(([id, { address }]) => ({ id, address: formatAddress(address) })),
    };
  }

  /**
   * Keeps one link to each member, and to former members until their removal is committed, because a leader that
   * removes itself needs their responses.
   */
  updateLinks(): void {
    const { configuration, configurationIndex, commitIndex } = this.#raft;
    if (configuration === this.#linkedConfiguration || this.#closed) return;
    const members = membersOf(configuration);
    for (const peer of members) {
      if (peer === this.#options.nodeId || this.#links.has(peer)) continue;
      this.#link(peer, this.#options.membership.addressesOf(configuration, peer).peerAddress);
    }
    if (configurationIndex > commitIndex) return;
    this.#linkedConfiguration = configuration;
    for (const [peer, link] of this.#links) {
      if (members.includes(peer)) continue;
      this.#links.delete(peer);
      void link.close();
    }
  }

  async close(): Promise<void> {
    this.#closed = true;
    await Promise.all([...this.#links.values()].map((link) => link.close()));
    await this.#server?.close();
  }

  #receive(message: Message, pace: quorum.Pace | undefined): void {
    this.#lastFrom.set(message.from, this.#options.runtime.clock.monotonicMs());
    this.#links.get(message.from)?.reconnectNow();
    if (this.#duplicates.revealsStaleLink(message)) this.#links.get(message.from)?.reset();
    this.#options.guard(() => {
      this.#raft.step(message);
      if (pace !== undefined) this.#options.slowVoters?.receive(message.from, pace);
    });
  }

  /** A peer that is not in this node's configuration yet needs a link for the responses. */
  #linkUnknownPeer(peer: NodeId, address: string): void {
    const known = this.#links.has(peer) || parseAddress(address) === undefined;
    if (!known && !this.#closed && this.#links.size < membersMax) this.#link(peer, address);
  }

  /** A coordinator that started as a single node listens on another port after each start. */
  #followPort(peer: NodeId, text: string): void {
    const link = this.#links.get(peer);
    const port = parseAddress(text)?.port;
    if (link === undefined) this.#linkUnknownPeer(peer, text);
    else if (port !== undefined && port !== link.address.port && !this.#closed) {
      void link.close();
      this.#link(peer, formatAddress({ ...link.address, port }));
    }
  }

  #identityOf(nodeId: NodeId): NodeIdentity {
    return { kind: 'coordinator', clusterId: this.#options.lineage?.treeId(), nodeId };
  }

  #ownAddress(): string {
    const { nodeId, listenAddress, membership } = this.#options;
    const { peerAddress } = membership.addressesOf(this.#raft.configuration, nodeId);
    return peerAddress === '' && listenAddress ? formatAddress(listenAddress) : peerAddress;
  }

  #link(peer: NodeId, text: string): void {
    const { runtime, rpc, clusterId, logger, guard, readSnapshot } = this.#options;
    const address = parseAddress(text);
    if (address === undefined) {
      logger.error({ peer, address: text }, 'invalid address of a member');
      return;
    }
    const events = {
      onConnected: () => this.#campaignWhenConnected(),
      onDropped: (node: NodeId) => this.#raft.reportUnreachable(node),
      onSnapshotSent: (node: NodeId, delivered: boolean) => guard(() => this.#raft.reportSnapshot(node, delivered)),
      onDuplicate: (node: NodeId) => this.#duplicates.notifiedBy(node),
      readSnapshot,
      identity: () => this.#identityOf(peer),
      generation: () =>
        this.#fence?.stamp(this.#raft.role === 'leader' && this.#raft.commitIndex >= this.#raft.termStart),
    };
    const hasFreePort = this.#options.listenAddress?.port === 0 || undefined;
    const ownAddress = this.#ownAddress().replace(/:0$/, `:${this.#server?.address.port}`);
    this.#links.set(
      peer,
      new PeerLink({ runtime, rpc, clusterId, peer, address, ownAddress, hasFreePort, logger, events }),
    );
  }

  /**
   * If there is no leader and a majority is connected, campaigns without waiting for the election timeout. This happens
   * at startup and when a member has reconnected.
   */
  #campaignWhenConnected(): void {
    if (this.#campaignPlanned || this.#raft.leader !== 0) return;
    const { configuration } = this.#raft;
    const { nodeId, runtime, guard } = this.#options;
    const connected = configuration.voters.filter((id) => id === nodeId || this.connected(id));
    if (connected.length <= configuration.voters.length / 2) return;
    this.#campaignPlanned = true;
    const isOnlyVoter = configuration.voters.length === 1;
    const delay = isOnlyVoter ? 0 : firstCampaignMs + runtime.random.nextFloat() * firstCampaignSpreadMs;
    runtime.timers.after(delay, () => {
      this.#campaignPlanned = false;
      guard(() => this.#raft.campaign());
    });
  }

  /**
   * Handles a broken stream from the leader. If the leader's process was killed, its machine closes the connections
   * immediately, so there is no need to wait for a full election timeout. A leader that only lost a connection
   * reconnects within the grace period, or the other voters reject the campaign.
   */
  #onPeerLost(peer: NodeId): void {
    if (this.#closed || peer !== this.#raft.leader) return;
    const { clock, timers, random } = this.#options.runtime;
    const lostMs = clock.monotonicMs();
    const { term } = this.#raft;
    // A reluctant node only drops the lease, and must have done so when the others campaign.
    const graceMs = this.#raft.isReluctant ? 0 : leaderGraceMs + random.nextFloat() * leaderGraceSpreadMs;
    timers.after(graceMs, () => {
      const hasResponded = (this.#lastFrom.get(peer) ?? 0) > lostMs;
      if (this.#closed || hasResponded || this.#raft.leader !== peer || this.#raft.term !== term) return;
      this.#options.guard(() => this.#raft.suspectLeader());
    });
  }
}
