import { RpcError, type RpcStream, type StreamEvents, type coordinator as wire } from '@naru/rpc';
import { type Clock, Fifo, type PeerCertificate, type Random } from '@naru/runtime';
import type { ProposalOutcome, ReplicatedLog } from '../quorum/state-machine.ts';
import type { Command, Failure, Outcome, SessionId } from '../tree/command.ts';
import { encodeCommand } from '../tree/command-codec.ts';
import { generationOf } from '../tree/identity.ts';
import { limits } from '../tree/limits.ts';
import { pathProblem } from '../tree/path.ts';
import { writeProblem } from '../tree/tree.ts';
import type { TreeMachine } from '../tree/tree-machine.ts';
import type { ClientRoles } from './client-roles.ts';
import { refuseOldBroker } from './old-brokers.ts';
import type { ReadBarrier } from './read-barrier.ts';
import type { Slot } from './request-slot.ts';
import type { SessionExpiry, SessionHolder } from './session-expiry.ts';
import { WatchFeed } from './watch-feed.ts';
import {
  childrenResult,
  connected,
  failureResult,
  nodeResult,
  notLeader,
  pong,
  type ReadRequest,
  type RefusalReason,
  type Response,
  refused,
  requestOf,
  sessionClosed,
  type WriteRequest,
  watchFailed,
  writeResult,
} from './wire.ts';

/** Maximum pending requests of one stream. Above this limit, the stream is not read until half of them are complete. */
const pendingRequestsMax = 4_096;
const passwordBytes = 16;

type Stream = RpcStream<wire.SessionResponse, wire.SessionRequest>;

/** Parts of the coordinator that a session stream uses. */
export interface SessionServices {
  readonly log: ReplicatedLog;
  readonly machine: TreeMachine;
  readonly expiry: SessionExpiry;
  readonly barrier: ReadBarrier;
  readonly clock: Clock;
  readonly random: Random;
  readonly roles: ClientRoles;
}

/**
 * One client's stream on the leader. Writes are proposed as they arrive, without waiting for each other. Responses are
 * sent in the order of the requests. Reads (get, exists, children, watch) see the state at their position in that
 * order: after every earlier write and before any later write. A write that follows a pending read is therefore
 * proposed only when that read is complete.
 */
export class SessionStream implements SessionHolder, StreamEvents<wire.SessionRequest> {
  readonly #stream: Stream;
  readonly #services: SessionServices;
  readonly #peer: PeerCertificate | undefined;
  readonly #queue = new Fifo<Slot>();
  readonly #feeds = new Map<number, WatchFeed>();
  #state: 'new' | 'connecting' | 'attached' | 'ended' = 'new';
  #session: SessionId = '';
  /** Number of reads and watches in the queue. */
  #readsWaiting = 0;
  #paused = false;
  /** A watch snapshot waits for the connection to drain. */
  #awaitsDrain = false;
  #owesPong = false;
  /** The members that the client knows. */
  #sentAddresses: string | undefined;

  constructor(stream: Stream, services: SessionServices, peer?: PeerCertificate) {
    this.#stream = stream;
    this.#services = services;
    this.#peer = peer;
  }

  onMessage(request: wire.SessionRequest): void {
    this.#onMessage(request.message);
  }

  onDrain(): void {
    this.#awaitsDrain = false;
    this.#pump();
  }

  onClose(): void {
    this.#release();
  }

  onExpired(): void {
    this.#finish(sessionClosed(true));
  }

  onExpiryCancelled(): void {
    this.#pump();
  }

  onReplaced(reason: string): void {
    this.#fail(reason);
  }

  #onMessage(message: wire.SessionRequest['message']): void {
    if (this.#state === 'ended') return;
    if (message?.$case === 'connect' && this.#state === 'new') {
      this.#state = 'connecting';
      void this.#connect(message.value);
      return;
    }
    if (this.#state !== 'attached') {
      this.#stream.fail(new RpcError('failed-precondition', 'a session stream must start with one Connect'));
      return;
    }
    this.#services.expiry.touch(this.#session);
    this.#onRequest(message);
    this.#pump();
    if (this.#queue.length > pendingRequestsMax) this.#pause();
  }

  #onRequest(message: wire.SessionRequest['message']): void {
    switch (message?.$case) {
      case 'ping':
        this.#owesPong = true;
        return;
      case 'operation':
        this.#onOperation(message.value);
        return;
      case 'watch':
        this.#onWatch(message.value);
        return;
      case 'continueScan':
        this.#feeds.get(message.value.watchId)?.continueScan();
        return;
      case 'unwatch':
        this.#feeds.get(message.value.watchId)?.close();
        this.#feeds.delete(message.value.watchId);
        return;
      case 'close':
        this.#onCloseSession();
        return;
      case 'connect':
      case undefined:
        this.#stream.fail(new RpcError('invalid-argument', 'not a request of an attached session'));
    }
  }

  // Connecting

  async #connect(request: wire.Connect): Promise<void> {
    if ((request.generation ?? 0) > generationOf(this.#services.machine.tree)) return this.#refuse('behind');
    const { log } = this.#services;
    // A new leader serves after its first commit, for which a read waits. A refusal would send the client elsewhere.
    if (log.raftState().role === 'leader' && !log.status().serving) await log.read();
    if (this.#state === 'ended') return;
    const status = log.status();
    if (!status.serving) {
      this.#finish(notLeader(status));
      return;
    }
    if (request.sessionId === '') await this.#createSession(request);
    else await this.#attachSession(request);
  }

  async #createSession(request: wire.Connect): Promise<void> {
    const { expiry, clock, random } = this.#services;
    const timeoutMs = expiry.grantedTimeoutMs(request.timeoutMs);
    const password = random.nextBytes(passwordBytes);
    const command: Command = { kind: 'create-session', timeMs: clock.wallMs(), password, timeoutMs };
    const outcome = this.#outcomeOf(await this.#propose(command));
    if (outcome === undefined) return;
    if (!outcome.ok) this.#refuse('too-many-sessions');
    else if (outcome.kind === 'session') {
      const ended = this.#state === 'ended';
      const serving = expiry.created(outcome.session, ended ? undefined : this);
      if (!ended) this.#attached(request, { ...outcome, password, serving });
    }
  }

  async #attachSession(request: wire.Connect): Promise<void> {
    const { expiry, clock } = this.#services;
    const { sessionId, password } = request;
    expiry.attachStarted(sessionId);
    const command: Command = { kind: 'attach-session', timeMs: clock.wallMs(), session: sessionId, password };
    const outcome = this.#outcomeOf(await this.#propose(command));
    if (!outcome?.ok || outcome.kind !== 'session' || this.#state === 'ended') {
      expiry.attachFailed(sessionId);
      if (outcome?.ok === false) this.#refuse('session-expired');
      return;
    }
    this.#attached(request, { ...outcome, password, serving: expiry.attached(sessionId, this) });
  }

  #attached(
    request: wire.Connect,
    granted: {
      readonly session: SessionId;
      readonly password: Uint8Array;
      readonly timeoutMs: number;
      readonly serving: boolean;
    },
  ): void {
    this.#session = granted.session;
    const { zxid } = this.#services.machine.tree;
    if (!granted.serving) this.#fail('this node is no longer the leader');
    // Z9, row 30. The attach passed through the log of this cluster, so only a client of another cluster can have seen
    // a later zxid.
    else if (request.lastZxid > zxid) this.#refuse('behind');
    else {
      this.#state = 'attached';
      const { session: sessionId, password, timeoutMs } = granted;
      const { term, nodeId: leaderId } = this.#services.log.status();
      const quorum = this.#changedQuorum();
      this.#stream.send(connected({ sessionId, password, timeoutMs, zxid, term, leaderId, leaderAddress: '', quorum }));
    }
  }

  #changedQuorum(): wire.QuorumView | undefined {
    const { members } = this.#services.log.status();
    const addresses = members.length > 1 ? members.map(({ clientAddress }) => clientAddress) : [];
    if (addresses.join() === this.#sentAddresses) return undefined;
    this.#sentAddresses = addresses.join();
    return { generation: generationOf(this.#services.machine.tree), addresses };
  }

  #refuse(reason: RefusalReason): void {
    if (this.#state !== 'ended') this.#finish(refused(reason));
  }

  // Requests

  #onOperation(operation: wire.Operation): void {
    const request = requestOf(operation.operation);
    if (request === undefined) this.#stream.fail(new RpcError('unimplemented', 'unknown kind of operation'));
    else if (request.kind === 'write') this.#onWrite(operation.xid, request);
    else this.#onRead(operation.xid, request);
  }

  #onWrite(xid: number, request: WriteRequest): void {
    const slot: Slot = { kind: 'write', propose: undefined, response: undefined };
    const problem = writeProblem(request.steps);
    const refusal = this.#services.roles.refuseWrite(this.#peer, request.steps) ?? refuseOldBroker(request.steps);
    if (problem !== undefined) slot.response = this.#failure(xid, 'limit-exceeded', problem);
    // The protocol has no error code for a missing permission, and a client retries after an unknown one.
    else if (refusal !== undefined) slot.response = this.#failure(xid, 'invalid-path', refusal);
    else {
      const { clock, machine } = this.#services;
      this.#proposeInOrder(slot, async () => {
        const command: Command = {
          kind: 'write',
          timeMs: clock.wallMs(),
          session: this.#session,
          steps: request.steps,
        };
        const decided = await this.#propose(command);
        const refusal = refusalOf(decided);
        if (decided.ok) slot.response = writeResult(xid, decided.index, decided.result as Outcome, request.multi);
        else if (refusal !== undefined) slot.response = failureResult(xid, machine.tree.zxid, refusal);
        else this.#fail('the outcome of a write is unknown: leadership was lost');
        this.#pump();
      });
    }
    this.#queue.push(slot);
  }

  #onCloseSession(): void {
    const { expiry, clock } = this.#services;
    const slot: Slot = { kind: 'close', propose: undefined, response: undefined };
    this.#proposeInOrder(slot, async () => {
      const command: Command = { kind: 'close-session', timeMs: clock.wallMs(), session: this.#session };
      const outcome = this.#outcomeOf(await this.#propose(command));
      if (outcome === undefined) return;
      if (outcome.ok) expiry.closed(this.#session);
      slot.response = sessionClosed(!outcome.ok);
      this.#pump();
    });
    this.#queue.push(slot);
  }

  /** Proposes immediately, unless an earlier read is pending. */
  #proposeInOrder(slot: Extract<Slot, { kind: 'write' | 'close' }>, propose: () => Promise<void>): void {
    if (this.#readsWaiting > 0) slot.propose = () => void propose();
    else void propose();
  }

  #onRead(xid: number, request: ReadRequest): void {
    const slot: Slot = { kind: 'read', xid, request, ready: false };
    this.#queue.push(slot);
    this.#awaitBarrier(slot);
  }

  #onWatch(watch: wire.Watch): void {
    const { watchId, path } = watch;
    const problem = pathProblem(path);
    if (problem !== undefined) this.#stream.send(watchFailed(watchId, 'invalid-path', problem));
    else if (this.#feeds.has(watchId)) {
      this.#stream.fail(new RpcError('invalid-argument', `watch ${watchId} exists already`));
    } else if (this.#feeds.size >= limits.watchesPerSessionMax) {
      const message = `the session has ${limits.watchesPerSessionMax} watches (watchesPerSessionMax)`;
      this.#stream.send(watchFailed(watchId, 'limit-exceeded', message));
    } else {
      const feed = new WatchFeed(watch, this.#services.machine, this.#stream);
      this.#feeds.set(watchId, feed);
      const slot: Slot = { kind: 'watch', feed, ready: false };
      this.#queue.push(slot);
      this.#awaitBarrier(slot);
    }
  }

  #awaitBarrier(slot: Extract<Slot, { kind: 'read' | 'watch' }>): void {
    this.#readsWaiting += 1;
    this.#services.barrier.pass((outcome) => {
      slot.ready = outcome.ok;
      if (outcome.ok) this.#pump();
      else this.#fail('leadership could not be confirmed for a read');
    });
  }

  // Responses

  /**
   * Responds to the completed requests at the head of the queue. A ping waits for no request, because the client would
   * take a slow commit for a broken link, and would then need another slow commit to keep its session.
   */
  #pump(): void {
    while (this.#state === 'attached' && !this.#services.expiry.isExpiring(this.#session)) {
      if (this.#owesPong) {
        this.#owesPong = false;
        this.#stream.send(pong(this.#services.machine.tree.zxid, this.#changedQuorum()));
      }
      const slot = this.#queue.first;
      if (slot === undefined || !this.#respondTo(slot)) break;
      this.#queue.shift();
      if (slot.kind === 'read' || slot.kind === 'watch') {
        this.#readsWaiting -= 1;
        this.#proposeDeferred();
      }
    }
    if (this.#paused && this.#queue.length < pendingRequestsMax / 2) this.#resume();
  }

  /** Returns false if the request is not complete yet. */
  #respondTo(slot: Slot): boolean {
    switch (slot.kind) {
      case 'write':
        if (slot.response === undefined) return false;
        this.#stream.send(slot.response);
        return true;
      case 'close':
        if (slot.response === undefined) return false;
        this.#finish(slot.response);
        return true;
      case 'read':
        if (!slot.ready) return false;
        this.#stream.send(this.#read(slot.xid, slot.request));
        return true;
      case 'watch':
        if (!slot.ready || this.#awaitsDrain) return false;
        this.#awaitsDrain = !slot.feed.catchUp();
        return !this.#awaitsDrain;
    }
  }

  #read(xid: number, { kind, path }: ReadRequest): Response {
    const { tree } = this.#services.machine;
    const problem = pathProblem(path);
    if (problem !== undefined) return this.#failure(xid, 'invalid-path', problem);
    const node = tree.get(path);
    if (node === undefined) return this.#failure(xid, 'no-node', `no znode ${path}`);
    if (kind === 'get-children') return childrenResult(xid, tree.zxid, tree.children(path) ?? [], node.stat);
    return nodeResult(xid, tree.zxid, node, kind === 'get-data');
  }

  /** After the first read is complete, proposes the writes that follow it, up to the next read. */
  #proposeDeferred(): void {
    for (const slot of this.#queue) {
      if (slot.kind === 'read' || slot.kind === 'watch') return;
      const { propose } = slot;
      slot.propose = undefined;
      propose?.();
    }
  }

  #propose(command: Command): Promise<ProposalOutcome> {
    return this.#services.log.propose(encodeCommand(command));
  }

  #failure(xid: number, code: Failure['code'], message: string): Response {
    return failureResult(xid, this.#services.machine.tree.zxid, { ok: false, code, message, failedIndex: -1 });
  }

  /** The result of a proposal about the session itself. Without a result the stream ends. */
  #outcomeOf(decided: ProposalOutcome): Outcome | undefined {
    if (decided.ok) return decided.result as Outcome;
    this.#fail(`the outcome of the session request is unknown: ${decided.reason}`);
    return undefined;
  }

  // Ending the stream

  #pause(): void {
    if (this.#paused) return;
    this.#paused = true;
    this.#stream.pause();
  }

  #resume(): void {
    this.#paused = false;
    this.#stream.resume();
  }

  #finish(last: Response): void {
    if (this.#state === 'ended') return;
    this.#stream.send(last);
    this.#stream.end();
    this.#release();
  }

  #fail(reason: string): void {
    if (this.#state === 'ended') return;
    this.#stream.fail(new RpcError('unavailable', reason));
    this.#release();
  }

  #release(): void {
    this.#state = 'ended';
    this.#services.expiry.detached(this.#session, this);
    for (const feed of this.#feeds.values()) feed.close();
    this.#feeds.clear();
    this.#queue.clear();
  }
}

/**
 * Returns the failure of a proposal that a limit rejected before anything was written, or undefined if the outcome is
 * unknown.
 */
function refusalOf(decided: ProposalOutcome): Failure | undefined {
  if (decided.ok || (decided.reason !== 'too-large' && decided.reason !== 'overloaded')) return undefined;
  const message =
    decided.reason === 'too-large' ? 'the write is too large for a log entry' : 'too many writes are pending';
  return { ok: false, code: 'limit-exceeded', message, failedIndex: -1 };
}
