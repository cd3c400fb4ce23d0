import { type Logger, silentLogger } from '@naru/observability';
import { createRpcWith, type Rpc, coordinator as wire } from '@naru/rpc';
import { type Address, backoffMs, formatAddress, formatMs, type Runtime, sleep } from '@naru/runtime';
import { coordinatorStatus } from './administration.ts';
import { ClientWatch } from './client-watch.ts';
import { type Election, ElectionWatch } from './election-watch.ts';
import { KnownQuorum } from './known-quorum.ts';
import { type Link, openLink } from './link.ts';
import { PendingRequests } from './pending-requests.ts';
import { Pinger } from './pinger.ts';
import { reasonOf } from './reach.ts';
import { parseAddress, ServerList } from './server-list.ts';
import {
  CoordinatorError,
  type CoordinatorSession,
  type SessionOptions,
  type SessionState,
  type Stat,
  type WatchListener,
  type WriteOperation,
  type WriteResult,
  type Znode,
  type Zxid,
} from './session.ts';
import { errorOf, multiOf, operationBytes, writeResultOf, znodeOf } from './wire.ts';

export const defaultSessionTimeoutMs = 6_000;
/**
 * Timeout of one connection attempt. An unresponsive node must not consume the whole session timeout, because the other
 * nodes must also be tried.
 */
const attemptMsMax = 2_000;
const reconnectMsMax = 300;
/** Pause between rounds over all servers. The first round after a lost connection starts immediately. */
const retryMsMin = 50;
const retryMsMax = 500;
/** The first pause is shorter, because a transfer of leadership takes only a few round trips. */
const firstRetryMs = 5;

/**
 * The coordinator rejects a multi with more than 8 MiB of paths and data. Above this higher limit, the request would
 * exceed the maximum message size and break the stream.
 */
export const writeBytesMax = 12_582_912;

/** Opens a session. Tries the servers until one serves it, `connectTimeoutMs` has passed or `signal` aborts. */
export async function openSession(
  runtime: Runtime,
  options: SessionOptions,
  logger: Logger = silentLogger,
): Promise<CoordinatorSession> {
  const session = new ClientSession(runtime, options, logger);
  await session.open();
  return session;
}

class ClientSession implements CoordinatorSession {
  readonly #runtime: Runtime;
  readonly #rpc: Rpc;
  readonly #logger: Logger;
  readonly #options: SessionOptions;
  readonly #servers: ServerList;
  readonly #known: KnownQuorum;
  /** The address of the leader that served this session last. */
  #leaderAddress = '';
  readonly #pending = new PendingRequests();
  readonly #watches = new Map<number, ClientWatch>();
  readonly #stateListeners: ((state: SessionState) => void)[] = [];
  /** Aborts when the session has expired or was closed. */
  readonly #ended = new AbortController();
  #nextWatchId = 1;
  #state: SessionState = 'suspended';
  #id = '';
  #password: Uint8Array = new Uint8Array(0);
  #timeoutMs: number;
  #link: Link | undefined;
  /** The highest zxid that the coordinator has reported. It must not decrease (Z9). */
  #lastZxid: Zxid = 0;
  /** The term of the last leader that served this session. */
  #lastTerm = 0;
  readonly #witnessedZxid: Zxid | undefined;
  #pinger: Pinger | undefined;
  readonly #elections: ElectionWatch | undefined;
  /** The current attempt at `server`, or the pause between two rounds. */
  #step: { readonly server: string | undefined; readonly interruption: AbortController } | undefined;
  #onClosed: (() => void) | undefined;

  constructor(runtime: Runtime, options: SessionOptions, logger: Logger) {
    this.#runtime = runtime;
    this.#rpc = createRpcWith(options.transport ?? 'built-in', runtime);
    this.#logger = logger;
    this.#options = options;
    this.#timeoutMs = options.timeoutMs ?? defaultSessionTimeoutMs;
    this.#servers = new ServerList(options.servers, runtime.random);
    this.#known = options.known ?? new KnownQuorum();
    this.#followMembers();
    // A coordinator rejects a zxid that it has not reached, and therefore a later generation.
    this.#lastZxid = this.#known.generation;
    this.#witnessedZxid = options.witnessedZxid;
    if (options.watchesElections) {
      this.#elections = new ElectionWatch(this.#rpc, runtime.timers, this.#known, (election) =>
        this.#onElected(election),
      );
    }
    this.#ended.signal.addEventListener('abort', () => {
      this.#elections?.stop();
      // An attempt runs to its end, because its error explains why the session could not be opened.
      if (this.#step?.server === undefined) this.#step?.interruption.abort();
    });
  }

  get id(): string {
    return this.#id;
  }

  get state(): SessionState {
    return this.#state;
  }

  async open(): Promise<void> {
    const { connectTimeoutMs, signal } = this.#options;
    const abort = (): void => this.#ended.abort(signal?.reason);
    const timer =
      connectTimeoutMs === undefined ? undefined : this.#runtime.timers.after(connectTimeoutMs, () => abort());
    signal?.addEventListener('abort', abort, { once: true });
    if (signal?.aborted) abort();
    const lastError = await this.#connect();
    timer?.cancel();
    signal?.removeEventListener('abort', abort);
    if (this.#state === 'connected') return;
    this.#enter('closed');
    if (signal?.aborted) throw signal.reason;
    const where = this.#options.servers.join(', ');
    const message = `no coordinator of ${where} opened a session in ${formatMs(connectTimeoutMs ?? 0)}: ${lastError?.message ?? 'no response'}`;
    throw new CoordinatorError('connection-loss', message, -1, { cause: lastError });
  }

  async write(operations: readonly WriteOperation[]): Promise<WriteResult> {
    const bytes = operationBytes(operations);
    if (bytes > writeBytesMax) {
      throw new CoordinatorError(
        'limit-exceeded',
        `a write of ${bytes} bytes; at most ${writeBytesMax} (writeBytesMax)`,
      );
    }
    const result = await this.#request('write', multiOf(operations), bytes);
    const error = errorOf(result);
    if (error !== undefined) throw error;
    return writeResultOf(result);
  }

  async getData(path: string): Promise<Znode | undefined> {
    const result = await this.#read({ $case: 'getData', value: { path } });
    return result && znodeOf({ path, data: result.data, stat: result.stat });
  }

  async exists(path: string): Promise<Stat | undefined> {
    return (await this.#read({ $case: 'exists', value: { path } }))?.stat;
  }

  async getChildren(path: string): Promise<readonly string[] | undefined> {
    return (await this.#read({ $case: 'getChildren', value: { path } }))?.children;
  }

  watch(path: string, { recursive }: { readonly recursive: boolean }, listener: WatchListener): { cancel(): void } {
    if (this.#hasEnded()) throw this.#endedError();
    const watch = new ClientWatch(this.#nextWatchId, path, recursive, listener);
    this.#nextWatchId += 1;
    this.#watches.set(watch.id, watch);
    this.#link?.send({ $case: 'watch', value: watch.request() });
    return {
      cancel: () => {
        if (this.#watches.delete(watch.id)) this.#link?.send({ $case: 'unwatch', value: { watchId: watch.id } });
      },
    };
  }

  onState(listener: (state: SessionState) => void): void {
    this.#stateListeners.push(listener);
  }

  async close(): Promise<void> {
    if (this.#hasEnded()) return;
    const link = this.#link;
    if (link !== undefined) {
      // A missing response must not block the caller, because the coordinator ends the session after the disconnect
      // grace period anyway.
      const responded = new Promise<void>((resolve) => {
        this.#onClosed = resolve;
      });
      const timeout = new AbortController();
      link.send({ $case: 'close', value: {} });
      await Promise.race([responded, sleep(this.#runtime.timers, this.#timeoutMs / 3, timeout.signal).catch(() => {})]);
      timeout.abort();
    }
    this.#enter('closed');
    await link?.close();
  }

  // Requests

  async #read(body: NonNullable<wire.Operation['operation']>): Promise<wire.Result | undefined> {
    const result = await this.#request('read', body, 256);
    const error = errorOf(result);
    if (error?.code === 'no-node') return undefined;
    if (error !== undefined) throw error;
    return result;
  }

  #request(
    kind: 'write' | 'read',
    body: NonNullable<wire.Operation['operation']>,
    bytes: number,
  ): Promise<wire.Result> {
    if (this.#hasEnded()) return Promise.reject(this.#endedError());
    const link = this.#link;
    const send = link && ((xid: number) => link.send({ $case: 'operation', value: { xid, operation: body } }));
    return this.#pending.add(kind, body, bytes, send);
  }

  // The link

  /** Tries servers until a link is attached or the session has ended. Returns the last error. */
  async #connect(): Promise<Error | undefined> {
    let lastError: Error | undefined;
    for (let round = 0; !this.#ended.signal.aborted; ) {
      lastError = (await this.#attempt(round)) ?? lastError;
      if (this.#link !== undefined || this.#ended.signal.aborted) break;
      if (!this.#servers.roundCompleted()) continue;
      const waitMsMax = backoffMs(round, retryMsMin, retryMsMax);
      const jitterMs = this.#runtime.random.nextFloat() * (waitMsMax - retryMsMin);
      const waitMs = round++ === 0 ? firstRetryMs : retryMsMin + jitterMs;
      await sleep(this.#runtime.timers, waitMs, this.#beginStep()).catch(() => {});
    }
    return lastError;
  }

  #beginStep(server?: string): AbortSignal {
    this.#step = { server, interruption: new AbortController() };
    return this.#step.interruption.signal;
  }

  /** The leader of an earlier term can commit nothing more, so its link is useless even if it appears healthy. */
  #onElected({ leaderId, leaderAddress }: Election): void {
    const link = this.#link;
    this.#servers.elected(leaderAddress, leaderId);
    if (link) link.broken(new CoordinatorError('connection-loss', `coordinator ${leaderId} has become the leader`));
    else if (this.#step?.server !== leaderAddress) this.#step?.interruption.abort();
  }

  async #attempt(round: number): Promise<Error | undefined> {
    const { isReconnecting } = this.#servers;
    const address = this.#servers.next();
    const connect: wire.Connect = {
      sessionId: this.#id,
      password: this.#password,
      timeoutMs: this.#timeoutMs,
      lastZxid: this.#lastZxid,
      lastTerm: this.#lastTerm,
      witnessedZxid: this.#witnessedZxid,
      generation: this.#known.generation || undefined,
      treeId: this.#known.clusterId,
      unreachableLeaderId: this.#servers.unreachableLeaderId,
    };
    const attemptMs = Math.min(attemptMsMax, Math.ceil(this.#timeoutMs / 3));
    // The timeout grows for slow coordinators. An existing session keeps its first attempts short, so that it can
    // attach to another node in time. Later attempts must be long enough to learn that the session has expired.
    const slowRounds = this.#id === '' ? round : Math.max(0, round - 2);
    const timeoutMs = attemptMs * Math.min(3, 1 + slowRounds);
    const { reach } = this.#options;
    reach?.trying(formatAddress(address));
    const connectTimeoutMs = isReconnecting ? this.#reconnectTimeoutMs : attemptMs;
    const server = formatAddress(address);
    const options = { connectTimeoutMs, timeoutMs, signal: this.#beginStep(server) };
    const outcome = await openLink(this.#rpc, this.#runtime.timers, address, connect, options);
    if (this.#ended.signal.aborted || options.signal.aborted) {
      if (outcome.kind === 'connected') void outcome.link.close();
      return undefined;
    }
    switch (outcome.kind) {
      case 'connected':
        this.#attached(outcome.link, address, outcome.connected);
        this.#logger.debug({ server, session: this.#id, zxid: outcome.connected.zxid }, 'session attached');
        return undefined;
      case 'refused':
        return this.#refused(server, outcome.refused);
      case 'failed':
        this.#servers.failed(address);
        reach?.failed(server, 'no-response', reasonOf(outcome.error));
        this.#logger.debug({ server, reason: outcome.error.message }, 'coordinator did not respond');
        return new Error(`${server}: ${outcome.error.message}`, { cause: outcome.error });
    }
  }

  #refused(server: string, { reason, leaderAddress, leaderId }: wire.Refused): Error {
    const { reach } = this.#options;
    switch (reason) {
      case wire.Refused_Reason.REASON_SESSION_EXPIRED:
        this.#enter('expired');
        return new Error(`${server}: the session has expired`);
      case wire.Refused_Reason.REASON_NOT_LEADER:
        this.#servers.suggest(leaderAddress, leaderId);
        if (leaderAddress === '') reach?.failed(server, 'no-leader', 'does not know a leader');
        else reach?.failed(server, 'other-leader', `names ${leaderAddress}`);
        return new Error(`${server} is not the leader${leaderAddress === '' ? ' and does not know one' : ''}`);
      case wire.Refused_Reason.REASON_BEHIND:
        reach?.failed(server, 'refused', 'has older metadata than this node has seen');
        this.#logger.warn({ server, lastZxid: this.#lastZxid }, 'coordinator is behind this session');
        return new Error(`${server} is behind zxid ${this.#lastZxid}`);
      default:
        reach?.failed(server, 'refused', 'has too many sessions');
        this.#logger.warn({ server }, 'coordinator has too many sessions');
        return new Error(`${server} has too many sessions`);
    }
  }

  #attached(link: Link, address: Address, connected: wire.Connected): void {
    const { sessionId, password, timeoutMs, zxid, term, leaderId, leaderAddress } = connected;
    this.#id = sessionId;
    this.#password = new Uint8Array(password);
    this.#timeoutMs = timeoutMs;
    this.#lastZxid = Math.max(this.#lastZxid, zxid);
    this.#lastTerm = term;
    this.#link = link;
    this.#leaderAddress = leaderAddress || formatAddress(address);
    this.#learn(connected.quorum);
    this.#servers.succeeded({ id: leaderId, address: leaderAddress === '' ? address : parseAddress(leaderAddress) });
    link.handle({ onMessage: (message) => this.#onMessage(message), onBroken: (error) => this.#onBroken(error) });
    for (const watch of this.#watches.values()) link.send({ $case: 'watch', value: watch.request() });
    this.#pending.sendAll((xid, operation) => link.send({ $case: 'operation', value: { xid, operation } }));
    this.#pinger = new Pinger(this.#runtime.timers, link, timeoutMs);
    if (leaderAddress !== '') {
      const fields = { leader: leaderAddress, relay: formatAddress(address) };
      this.#logger.warn(fields, 'cannot reach the leader of the coordinators; another coordinator relays the session');
      void this.#leaveRelayWhenPossible(link, leaderAddress);
    }
    this.#enter('connected');
  }

  #onMessage(message: NonNullable<wire.SessionResponse['message']>): void {
    // Watch events arrive without a request, so they do not prove that the leader receives the client's messages.
    if (message.$case !== 'watchChanges') this.#pinger?.responded();
    switch (message.$case) {
      case 'result':
        this.#sawZxid(message.value.zxid);
        this.#pending.settle(message.value);
        return;
      case 'pong':
        this.#learn(message.value.quorum);
        this.#sawZxid(message.value.zxid);
        return;
      case 'watchSnapshot':
        this.#onSnapshot(message.value);
        return;
      case 'watchChanges':
        this.#sawZxid(message.value.zxid);
        this.#watches.get(message.value.watchId)?.onChanges(message.value);
        return;
      case 'watchFailed':
        this.#onWatchFailed(message.value);
        return;
      case 'closed':
        if (message.value.expired) this.#enter('expired');
        this.#onClosed?.();
        return;
      case 'connected':
      case 'refused':
        return;
    }
  }

  #onSnapshot(part: wire.WatchSnapshot): void {
    const { watchId, zxid, done, isScan } = part;
    if (done) this.#sawZxid(zxid);
    this.#watches.get(watchId)?.onSnapshot(part);
    if (isScan && !done && this.#watches.has(watchId)) this.#link?.send({ $case: 'continueScan', value: { watchId } });
  }

  #onWatchFailed({ watchId, error, errorMessage }: wire.WatchFailed): void {
    const watch = this.#watches.get(watchId);
    this.#watches.delete(watchId);
    const failure = errorOf({ error, errorMessage, failedIndex: -1 });
    if (watch === undefined || failure === undefined) return;
    this.#logger.warn({ path: watch.path, reason: errorMessage }, 'watch failed');
    watch.listener.onFailed?.(failure);
  }

  #learn(view: wire.QuorumView | undefined): void {
    if (view === undefined) return;
    this.#known.learn(view.addresses.length > 0 ? view : { ...view, addresses: [this.#leaderAddress] });
    this.#elections?.follow(view.addresses, this.#lastTerm);
    this.#followMembers();
  }

  #followMembers(): void {
    this.#servers.follow(this.#known.addresses);
    this.#runtime.resolveAhead?.(this.#servers.all);
  }

  #sawZxid(zxid: Zxid): void {
    if (zxid > this.#lastZxid) this.#lastZxid = zxid;
  }

  #onBroken(error: Error): void {
    this.#link = undefined;
    this.#pinger?.stop();
    if (this.#hasEnded()) return;
    this.#servers.connectionLost();
    this.#logger.info({ session: this.#id, reason: error.message }, 'lost the connection to the coordinator');
    for (const watch of this.#watches.values()) watch.onBroken(this.#lastZxid);
    this.#pending.onBroken(error);
    this.#enter('suspended');
    void this.#connect();
  }

  /**
   * A relay is an additional point of failure, so the session reconnects to the leader as soon as the leader is
   * reachable.
   */
  async #leaveRelayWhenPossible(link: Link, leaderAddress: string): Promise<void> {
    while (this.#link === link) {
      await sleep(this.#runtime.timers, this.#timeoutMs, this.#ended.signal).catch(() => {});
      if (this.#link !== link) return;
      const options = { timeoutMs: this.#reconnectTimeoutMs };
      const status = await coordinatorStatus(this.#runtime, leaderAddress, options).catch(() => undefined);
      // The outcome of a pending write would be unknown after the switch.
      if (status?.role !== 'leader' || this.#link !== link || !this.#pending.isEmpty) continue;
      link.broken(new CoordinatorError('connection-loss', 'the leader can be reached directly again'));
    }
  }

  /**
   * Timeout for reconnecting to the leader after a lost connection. The remainder of the disconnect grace period or of
   * the session timeout must be sufficient to reach the leader through another coordinator.
   */
  get #reconnectTimeoutMs(): number {
    return Math.min(reconnectMsMax, Math.ceil(this.#timeoutMs / 12));
  }

  // States

  #hasEnded(): boolean {
    return this.#state === 'expired' || this.#state === 'closed';
  }

  #endedError(): CoordinatorError {
    return new CoordinatorError(
      'session-expired',
      `session ${this.#id} ${this.#state === 'closed' ? 'was closed' : 'has expired'}`,
    );
  }

  #enter(state: SessionState): void {
    if (this.#state === state || this.#hasEnded()) return;
    this.#state = state;
    if (state !== 'suspended') this.#options.reach?.settled();
    if (this.#hasEnded()) {
      this.#ended.abort();
      this.#pinger?.stop();
      this.#watches.clear();
      this.#pending.failAll(this.#endedError());
      void this.#link?.close();
      this.#link = undefined;
    }
    for (const listener of this.#stateListeners) listener(state);
  }
}
