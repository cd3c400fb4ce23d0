import type { Logger } from '@naru/observability';
import {
  quorumMethods,
  type Rpc,
  type RpcChannel,
  RpcError,
  type RpcStream,
  type coordinator as wire,
} from '@naru/rpc';
import type { Address, PeerCertificate } from '@naru/runtime';
import { parseAddress } from '../quorum/membership.ts';
import type { QuorumStatus, ReplicatedLog } from '../quorum/state-machine.ts';
import type { ClientStream, SessionHandler } from './accept-session.ts';
import { connected, notLeader } from './wire.ts';

const connectTimeoutMs = 1_000;

/**
 * Relays the session streams of clients that cannot reach the leader (row 71). A relay connects to the leader's peer
 * port, which a follower is known to reach, and stores no session state. The leader handles a relayed stream like any
 * other stream, and both ends see a failure of the relay as a broken connection.
 */
export class SessionRelays {
  readonly #rpc: Rpc;
  readonly #log: ReplicatedLog;
  readonly #logger: Logger;
  readonly #open = new Set<Relay>();

  constructor(rpc: Rpc, log: ReplicatedLog, logger: Logger) {
    this.#rpc = rpc;
    this.#log = log;
    this.#logger = logger;
    log.onRoleChange(({ leader }) => {
      for (const relay of this.#open) if (relay.leader.id !== leader) relay.end('the leader has changed');
    });
  }

  /** Returns the handler of the stream, or undefined if the client does not need a relay to this node's leader. */
  open(client: ClientStream, connect: wire.Connect, peer: PeerCertificate | undefined): SessionHandler | undefined {
    if (connect.unreachableLeaderId === 0) return undefined;
    const { leader: id, nodeId, members, leaderAddress } = this.#log.status();
    const peerAddress = parseAddress(members.find((member) => member.id === id)?.peerAddress ?? '');
    if (id !== connect.unreachableLeaderId || id === nodeId || peerAddress === undefined) return undefined;
    const relay: Relay = new Relay({
      rpc: this.#rpc,
      client,
      // The subject comes from the connection, regardless of the value that the client has sent.
      connect: { ...connect, relayedSubject: peer?.subject },
      leader: { id, peerAddress, clientAddress: leaderAddress },
      logger: this.#logger,
      status: () => this.#log.status(),
      onEnded: () => this.#open.delete(relay),
    });
    this.#open.add(relay);
    return relay;
  }
}

interface RelayOptions {
  readonly rpc: Rpc;
  readonly client: ClientStream;
  readonly connect: wire.Connect;
  readonly leader: { readonly id: number; readonly peerAddress: Address; readonly clientAddress: string };
  readonly logger: Logger;
  status(): QuorumStatus;
  onEnded(): void;
}

/** One relayed stream. It has a connection of its own, so that a slow client cannot delay Raft's messages. */
class Relay implements SessionHandler {
  readonly leader: RelayOptions['leader'];
  readonly #options: RelayOptions;
  #channel: RpcChannel | undefined;
  #upstream: RpcStream<wire.SessionRequest, wire.SessionResponse> | undefined;
  #state: 'new' | 'connecting' | 'relaying' | 'ended' = 'new';

  constructor(options: RelayOptions) {
    this.#options = options;
    this.leader = options.leader;
  }

  onMessage(request: wire.SessionRequest): void {
    const { client } = this.#options;
    if (this.#state === 'new') void this.#connect();
    else if (this.#state === 'connecting') {
      client.fail(new RpcError('failed-precondition', 'a session stream must start with one Connect'));
    } else if (this.#state === 'relaying' && !this.#upstream?.send(request)) client.pause();
  }

  onDrain(): void {
    this.#upstream?.resume();
  }

  onClose(): void {
    this.#release();
  }

  /** A client that has no response yet is rejected as it would be without a relay, so that it tries the next server. */
  end(reason: string): void {
    const { client, logger, status } = this.#options;
    if (this.#state === 'ended') return;
    logger.debug({ leader: this.leader.id, reason }, 'a relayed session stream ended');
    if (this.#state === 'relaying') client.fail(new RpcError('unavailable', reason));
    else {
      client.send(notLeader(status()));
      client.end();
    }
    this.#release();
  }

  async #connect(): Promise<void> {
    const { rpc, client, connect } = this.#options;
    this.#state = 'connecting';
    try {
      this.#channel = await rpc.connect(this.leader.peerAddress, { timeoutMs: connectTimeoutMs });
    } catch (error) {
      return this.end((error as Error).message);
    }
    if (this.#state !== 'connecting') return this.#channel.close();
    this.#upstream = this.#channel.open(quorumMethods.relay);
    this.#upstream.handle({
      onMessage: (response) => this.#forward(response),
      onDrain: () => client.resume(),
      onClose: (error) => {
        if (error !== undefined) return this.end(error.message);
        client.end();
        this.#release();
      },
    });
    this.#upstream.send({ message: { $case: 'connect', value: connect } });
  }

  #forward(response: wire.SessionResponse): void {
    if (this.#state === 'ended') return;
    this.#state = 'relaying';
    const { message } = response;
    const leaderAddress = this.leader.clientAddress;
    const forwarded = message?.$case === 'connected' ? connected({ ...message.value, leaderAddress }) : response;
    if (!this.#options.client.send(forwarded)) this.#upstream?.pause();
  }

  #release(): void {
    if (this.#state === 'ended') return;
    this.#state = 'ended';
    this.#options.onEnded();
    void this.#channel?.close();
  }
}
