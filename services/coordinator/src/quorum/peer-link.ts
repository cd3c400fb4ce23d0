import type { Logger } from '@naru/observability';
import type { InstallSnapshot, Message, NodeId } from '@naru/raft';
import {
  connectToPeer,
  type NodeIdentity,
  type quorum,
  quorumMethods,
  type Rpc,
  type RpcChannel,
  type RpcStream,
} from '@naru/rpc';
import { type Address, backoffMs, type Runtime, type Timer } from '@naru/runtime';
import { peerPendingBytesMax } from './limits.ts';
import { toWire } from './message-codec.ts';
import type { StoredSnapshot } from './snapshot-store.ts';
import { snapshotParts } from './snapshot-transfer.ts';

const reconnectMsMin = 50;
const reconnectMsMax = 1_000;
const connectTimeoutMs = 1_000;

export interface PeerLinkEvents {
  onConnected(peer: NodeId): void;
  /** A message was dropped, so Raft must not assume that it arrived. */
  onDropped(peer: NodeId): void;
  onSnapshotSent(peer: NodeId, delivered: boolean): void;
  /** The peer knows another process as this member. */
  onDuplicate(peer: NodeId): void;
  /** Verified in advance, because the first message between two followers may be an urgent request for a vote. */
  identity(): NodeIdentity;
  /** The fields that a restored coordinator adds to each envelope. */
  generation?(): Partial<quorum.RaftEnvelope> | undefined;
  /** Reads the newest durable snapshot. */
  readSnapshot(): Promise<StoredSnapshot | undefined>;
}

export interface PeerLinkOptions {
  readonly runtime: Runtime;
  readonly rpc: Rpc;
  readonly clusterId: string;
  readonly peer: NodeId;
  readonly address: Address;
  /** Address on which this node listens, for peers that do not know it yet. */
  readonly ownAddress: string;
  readonly hasFreePort?: true | undefined;
  readonly logger: Logger;
  readonly events: PeerLinkEvents;
}

type OutgoingStream = RpcStream<quorum.RaftEnvelope, quorum.RaftEnvelopeAck>;

/**
 * Sends messages to one peer over one stream, and reconnects as long as the peer is a member. Messages that cannot be
 * sent immediately are dropped rather than queued, because Raft recovers from lost messages and queued messages would
 * be outdated.
 */
export class PeerLink {
  readonly #options: PeerLinkOptions;
  #channel: RpcChannel | undefined;
  #stream: OutgoingStream | undefined;
  #timer: Timer | undefined;
  #retries = 0;
  #closed = false;
  /** The first envelope of the stream, which contains this node's address, was sent. */
  #introduced = false;
  #failure: string | undefined;
  /** Parts of a snapshot that are not sent yet. */
  #snapshot: { readonly parts: Iterator<quorum.RaftMessage> } | undefined;
  #readingSnapshot = false;

  constructor(options: PeerLinkOptions) {
    this.#options = options;
    void this.#connect();
  }

  get address(): Address {
    return this.#options.address;
  }

  get connected(): boolean {
    return this.#stream !== undefined;
  }

  /** The reason why the last connection attempt failed or its peer is unusable. Otherwise undefined. */
  get failure(): string | undefined {
    return this.#failure;
  }

  /** Lasts until the next connection, which may reach another process. */
  markUnusable(reason: string): void {
    this.#failure = reason;
  }

  send(message: Message, pace?: quorum.Pace): void {
    if (message.kind === 'snapshot') {
      void this.#sendSnapshot(message);
      return;
    }
    const stream = this.#stream;
    if (stream === undefined || stream.pendingBytes > peerPendingBytesMax) {
      this.#options.events.onDropped(this.#options.peer);
      return;
    }
    stream.send(this.#envelope(toWire(message), pace));
  }

  #envelope(message: quorum.RaftMessage, pace?: quorum.Pace): quorum.RaftEnvelope {
    const { clusterId, ownAddress, hasFreePort } = this.#options;
    const fromAddress = this.#introduced ? '' : ownAddress;
    this.#introduced = true;
    return { clusterId, message, fromAddress, hasFreePort, pace, ...this.#options.events.generation?.() };
  }

  /** The peer has sent a message, so it is reachable: reconnects without waiting for the next attempt. */
  reconnectNow(): void {
    if (this.#timer === undefined || this.#closed) return;
    this.#timer.cancel();
    this.#timer = undefined;
    void this.#connect();
  }

  /** Abandons the connection, so that the peer's name is looked up again. */
  reset(): void {
    if (this.#stream !== undefined) this.#lost(this.#stream);
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#timer?.cancel();
    this.#stream?.end();
    await this.#channel?.close();
  }

  async #connect(): Promise<void> {
    const { rpc, address, events } = this.#options;
    try {
      const channel = await connectToPeer(rpc, address, events.identity(), { timeoutMs: connectTimeoutMs });
      if (this.#closed) {
        await channel.close();
        return;
      }
      this.#channel = channel;
      this.#open(channel);
    } catch (error) {
      this.#failure = (error as Error).message.replace(/^cannot connect to \S+: | \(E[A-Z_]+\)$/g, '');
      this.#reconnectLater();
    }
  }

  #open(channel: RpcChannel): void {
    const { peer, events, logger } = this.#options;
    const stream = channel.open(quorumMethods.messages);
    stream.handle({
      onMessage: ({ isDuplicate }) => {
        if (isDuplicate) events.onDuplicate(peer);
      },
      onDrain: () => this.#pumpSnapshot(),
      onClose: (error) => {
        if (error && !this.#closed)
          logger.debug({ peer, code: error.code, reason: error.message }, 'stream to a peer ended');
        this.#lost(stream);
      },
    });
    this.#stream = stream;
    this.#failure = undefined;
    this.#introduced = false;
    this.#retries = 0;
    events.onConnected(peer);
  }

  #lost(stream: OutgoingStream): void {
    if (this.#stream !== stream) return;
    this.#stream = undefined;
    const channel = this.#channel;
    this.#channel = undefined;
    void channel?.close();
    this.#endSnapshot(false);
    if (!this.#closed) {
      this.#options.events.onDropped(this.#options.peer);
      this.#reconnectLater();
    }
  }

  #reconnectLater(): void {
    if (this.#closed) return;
    const { runtime } = this.#options;
    // Jitter, so that peers that lost each other do not reconnect in lockstep.
    const delay = backoffMs(this.#retries++, reconnectMsMin, reconnectMsMax) * (0.5 + runtime.random.nextFloat() / 2);
    this.#timer = runtime.timers.after(delay, () => {
      this.#timer = undefined;
      void this.#connect();
    });
  }

  /** Sends the newest snapshot. It may be newer than the requested one, which the follower then does not need. */
  async #sendSnapshot(message: InstallSnapshot): Promise<void> {
    const { peer, events, logger } = this.#options;
    if (this.#readingSnapshot || this.#snapshot !== undefined) return;
    this.#readingSnapshot = true;
    const stream = this.#stream;
    const stored =
      stream &&
      (await events.readSnapshot().catch((error: unknown) => {
        logger.error({ peer, err: error }, 'could not read a snapshot for a peer');
        return undefined;
      }));
    this.#readingSnapshot = false;
    if (stored === undefined || this.#stream === undefined || this.#stream !== stream) {
      events.onSnapshotSent(peer, false);
      return;
    }
    logger.info({ peer, index: stored.meta.index, bytes: stored.state.length }, 'sending a snapshot to a lagging peer');
    this.#snapshot = { parts: snapshotParts(stored, message) };
    this.#pumpSnapshot();
  }

  /** Sends parts as fast as the stream accepts them. Other messages are sent in between. */
  #pumpSnapshot(): void {
    while (this.#snapshot !== undefined && this.#stream !== undefined) {
      const { done, value } = this.#snapshot.parts.next();
      if (done) {
        this.#endSnapshot(true);
        return;
      }
      if (!this.#stream.send(this.#envelope(value))) return;
    }
  }

  #endSnapshot(delivered: boolean): void {
    if (this.#snapshot === undefined) return;
    this.#snapshot = undefined;
    this.#options.events.onSnapshotSent(this.#options.peer, delivered);
  }
}
