import type { Logger } from '@naru/observability';
import type { RpcHost } from '@naru/rpc';
import {
  type Address,
  type Clock,
  type Connection,
  formatAddress,
  type Listener,
  type Network,
  type NetworkError,
  type NetworkListenOptions,
  type PeerCertificate,
  type StalledPeer,
  type Timer,
  type Timers,
  type TlsSource,
  tlsCauseOf,
} from '@naru/runtime';
import type { AuditLog } from '../security/audit-log.ts';
import { ClientSession } from '../security/caller.ts';
import { anonymous, type Principal } from '../security/principal.ts';
import { type Arrival, atOnce, type ConnectionRates } from '../security/quotas/connection-rates.ts';
import type { AuthenticationRules } from '../security/sasl/authenticator.ts';
import { admitAuthenticated, requireAuthentication } from './authentication.ts';
import { DisconnectLog } from './disconnect-log.ts';
import type { KafkaListener } from './kafka/kafka-listener.ts';
import { ConnectionArrivals } from './limits/connection-arrivals.ts';
import type { ConnectionQuota } from './limits/connection-quota.ts';
import { ProvisionalConnection } from './limits/provisional-connection.ts';
import { isTlsHandshake } from './unknown-protocol.ts';

/** The start of HTTP/2's connection preface (RFC 9113 §3.4), `PRI `. */
const http2Preface = [0x50, 0x52, 0x49, 0x20];
/** A connection that sends nothing for this time is closed. */
const sniffTimeoutMs = 10_000;
/**
 * Sent to a client that begins a TLS handshake on a listener without TLS. The handshake fails immediately, because
 * these bytes are not valid TLS. If the connection were only closed, the client would assume that the broker is
 * stopping, and retry.
 */
const noTlsMessage = Buffer.from('This port does not use TLS.\n');
/** A client that has received this message is disconnected after this time, unless it closes the connection itself. */
const lingerMs = 1_000;

/** The connection handlers, by protocol. */
interface ProtocolServers {
  readonly grpc: RpcHost;
  readonly kafka: KafkaListener;
}

/** A new connection that is delayed by the connection rate limit. It has no `destroy` before its TLS handshake. */
interface DelayedConnection {
  readonly remote: Address;
  destroy?(): void;
}

/** A connection whose protocol is known. */
interface Sniffed {
  readonly server: ProtocolServers[keyof ProtocolServers];
  readonly protocol: keyof ProtocolServers;
  readonly principal: Principal;
  readonly acceptedMs: number;
  readonly onClose: () => void;
}

/** The TLS configuration of a listener. */
export interface ListenerSecurity {
  readonly source: TlsSource;
  /** Maps a client certificate to a principal. Returns undefined if the client must be rejected. */
  principalOf(peer: PeerCertificate | undefined): Principal | undefined;
}

export interface SharedListenerOptions {
  readonly network: Network;
  readonly timers: Timers;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly quota: ConnectionQuota;
  readonly name: string;
  readonly address: Address;
  /** Undefined if connections are not encrypted. */
  readonly tls: ListenerSecurity | undefined;
  /** Whether only brokers use this listener. */
  readonly isForBrokers: boolean;
  /** Whether other brokers may connect to this listener, possibly in addition to clients. */
  readonly servesBrokers?: boolean;
  /** Undefined if the listener does not use SASL. */
  readonly login: AuthenticationRules | undefined;
  readonly audit?: Pick<AuditLog, 'connectionRefused'> | undefined;
}

/**
 * A listener with gRPC and Kafka's protocol on one port, distinguished by the first four bytes. Kafka's frames start
 * with their length, and no frame is 1.3 GB long, so `PRI ` can only be HTTP/2.
 *
 * The port is bound before the broker can serve, because the registration contains it. Connections that arrive early
 * wait.
 */
export class SharedListener {
  readonly arrivals: ConnectionArrivals;
  readonly #options: SharedListenerOptions;
  readonly #disconnectLog: DisconnectLog;
  /** Connections that have sent nothing yet, the oldest first, each with the function that stops counting it. */
  readonly #silent = new Map<Connection, () => void>();
  readonly #delayed = new Map<DelayedConnection, Timer>();
  readonly #provisionals = new WeakMap<Connection, ProvisionalConnection>();
  #early: Connection[] = [];
  #listener: Listener | undefined;
  readonly #open = new Set<Connection>();
  /** The open connections of a listener with SASL. */
  readonly #sessions = new Map<Connection, ClientSession>();
  #servers: ProtocolServers | undefined;
  /** Undefined if the connection rate is not limited. */
  #rates: ConnectionRates | undefined;

  constructor(options: SharedListenerOptions) {
    this.#options = options;
    this.#disconnectLog = new DisconnectLog(options.logger, options.timers);
    this.arrivals = new ConnectionArrivals(() => options.clock.monotonicMs());
  }

  get name(): string {
    return this.#options.name;
  }

  /** Binds the port and returns the bound address. Fails with `NetworkError`. */
  async listen(): Promise<Address> {
    const { network, address, tls } = this.#options;
    this.#listener = await network.listen(address, (connection) => this.#accept(connection), {
      tls: tls?.source,
      onHandshake: (remote) => this.#beginHandshake(remote),
    });
    return this.#listener.address;
  }

  /** The number of open connections that were accepted since the broker began to serve. */
  get connectionsCount(): number {
    return this.#open.size;
  }

  closeStalled(peers: readonly StalledPeer[]): void {
    const own = new Set(peers.filter(({ localPort }) => localPort === this.#listener?.address.port).map(formatAddress));
    for (const connection of own.size > 0 ? this.#open : []) {
      if (!own.has(formatAddress(connection.remote))) continue;
      this.#warn(connection, 'the client does not read its responses, and memory is short (response.read.timeout.ms)');
      connection.destroy();
    }
  }

  closeDeletedUsers(): void {
    for (const [connection, { login, principal }] of this.#sessions) {
      if (!login?.isDeleted) continue;
      this.#sessions.delete(connection);
      this.#reject(connection, `${principal} was deleted`);
      connection.destroy();
    }
  }

  /** Starts to serve: passes each connection to the handler of its protocol. */
  serve(grpc: RpcHost, kafka: KafkaListener, rates?: ConnectionRates): void {
    this.#servers = { grpc, kafka };
    this.#rates = rates;
    for (const connection of this.#early.splice(0)) this.#sniff(connection, this.#servers);
  }

  /** Closes all connections except those of Kafka's protocol, which `KafkaListener` closes. */
  async close(): Promise<void> {
    await this.#listener?.close();
    this.#disconnectLog.close();
    for (const timer of this.#delayed.values()) timer.cancel();
    for (const delayed of this.#delayed.keys()) delayed.destroy?.();
    for (const connection of [...this.#silent.keys(), ...this.#early.splice(0)]) {
      this.#provisionals.get(connection)?.end();
      connection.destroy();
    }
    await this.#servers?.grpc.close();
  }

  /**
   * A connection is counted from the start of its TLS handshake, so that handshakes in progress are limited as well.
   * The connection rate limit delays the handshake, because the handshake is the most expensive step.
   */
  #beginHandshake(remote: Address): ReturnType<NonNullable<NetworkListenOptions['onHandshake']>> {
    const { quota } = this.#options;
    if (!this.#count(remote)) return undefined;
    const end = (error: NetworkError | undefined): void => {
      quota.closed(remote.host, this.#options);
      if (error !== undefined) this.#reject({ remote }, `TLS handshake failed: ${tlsCauseOf(error.cause ?? error)}`);
    };
    const arrival = this.#arrived(remote.host);
    if (arrival.waitMs === 0) return end;
    return new Promise((resolve) => {
      this.#delay({ remote }, arrival, (isAdmitted) => resolve(isAdmitted ? end : undefined));
    });
  }

  #accept(connection: Connection): void {
    if (!this.#count(connection.remote)) {
      connection.destroy();
      return;
    }
    const { quota, timers } = this.#options;
    const shortage = quota.shortageAt(this.#options);
    if (shortage !== undefined) {
      const onRefused = (): void => this.#rejectForShortage(connection, shortage);
      const provisional = new ProvisionalConnection(connection, shortage, timers, onRefused);
      this.#provisionals.set(connection, provisional);
      quota.addProvisional(provisional);
    }
    if (this.#servers === undefined) this.#early.push(connection);
    else this.#admit(connection, this.#servers);
  }

  /** Counts a new connection. Returns false if the connection is rejected. */
  #count(remote: Address): boolean {
    const { quota, servesBrokers } = this.#options;
    const reason = quota.open(remote.host, this.#options);
    if (reason !== undefined) {
      this.#warn({ remote }, reason);
      return false;
    }
    this.#replaceSilent();
    const shortage = servesBrokers ? undefined : quota.shortageAt(this.#options);
    if (shortage === undefined) return true;
    quota.closed(remote.host, this.#options);
    this.#rejectForShortage({ remote }, shortage);
    return false;
  }

  /** Connections that send nothing must not lock out active clients. */
  #replaceSilent(): void {
    const shortage = this.#options.quota.shortageAt(this.#options);
    if (shortage === undefined) return;
    const [oldest] = this.#silent;
    if (oldest === undefined) return;
    const [connection, stopCounting] = oldest;
    this.#silent.delete(connection);
    stopCounting();
    this.#rejectForShortage(connection, `sent nothing, and ${shortage}`);
    connection.destroy();
  }

  #rejectForShortage(connection: Pick<Connection, 'remote'>, reason: string): void {
    this.#options.quota.rejectedForShortage();
    this.#warn(connection, reason);
  }

  #admit(connection: Connection, servers: ProtocolServers): void {
    // With TLS, the arrival was counted before the handshake.
    const arrival = this.#options.tls === undefined ? this.#arrived(connection.remote.host) : atOnce;
    if (arrival.waitMs === 0) {
      this.#sniff(connection, servers);
      return;
    }
    this.#delay(connection, arrival, (isAdmitted) => {
      if (isAdmitted) this.#sniff(connection, servers);
      else connection.destroy();
    });
  }

  #arrived(host: string): Arrival {
    const arrival = this.#rates?.arrived(host, this.#options) ?? atOnce;
    this.arrivals.add(arrival.waitMs);
    return arrival;
  }

  /** Calls `done` after the delay. A rejected connection is no longer counted. */
  #delay(delayed: DelayedConnection, { waitMs, refusal }: Arrival, done: (isAdmitted: boolean) => void): void {
    const { timers, quota } = this.#options;
    const timer = timers.after(waitMs, () => {
      this.#delayed.delete(delayed);
      if (refusal !== undefined) {
        quota.closed(delayed.remote.host, this.#options);
        this.#warn(delayed, refusal);
      }
      done(refusal === undefined);
    });
    this.#delayed.set(delayed, timer);
  }

  #sniff(connection: Connection, servers: ProtocolServers): void {
    const { timers, clock, quota, tls } = this.#options;
    const principal = tls === undefined ? anonymous : tls.principalOf(connection.peer);
    if (principal === undefined) {
      quota.closed(connection.remote.host, this.#options);
      this.#reject(connection, `no rule in ssl.principal.mapping.rules matches '${connection.peer?.subject}'`);
      connection.destroy();
      return;
    }
    const acceptedMs = clock.monotonicMs();
    const head: Uint8Array[] = [];
    this.#open.add(connection);
    const closed = (): void => {
      if (this.#open.delete(connection)) quota.closed(connection.remote.host, this.#options);
      this.#provisionals.get(connection)?.end();
    };
    const deadline = timers.after(sniffTimeoutMs, () => {
      this.#warn(connection, `sent nothing for ${sniffTimeoutMs} ms`);
      connection.destroy();
    });
    const stopSniffing = (): void => {
      deadline.cancel();
      this.#silent.delete(connection);
    };
    this.#silent.set(connection, closed);
    connection.handle({
      onData: (bytes) => {
        head.push(bytes);
        const protocol = protocolOf(head);
        if (protocol === undefined) return;
        stopSniffing();
        const provisional = this.#provisionals.get(connection);
        if (provisional !== undefined && protocol === 'kafka') provisional.fail();
        else if (tls === undefined && isTlsHandshake(head[0] ?? bytes)) this.#rejectTls(connection, closed);
        else
          this.#pass(connection, head, { server: servers[protocol], protocol, principal, acceptedMs, onClose: closed });
      },
      onClose: () => {
        stopSniffing();
        closed();
      },
    });
  }

  #rejectTls(connection: Connection, onClose: () => void): void {
    this.#reject(connection, 'a TLS handshake on a port without TLS');
    const deadline = this.#options.timers.after(lingerMs, () => connection.destroy());
    const closed = (): void => {
      deadline.cancel();
      onClose();
    };
    connection.handle({ onData: () => {}, onClose: closed });
    connection.write([noTlsMessage]);
    connection.end();
  }

  /** Passes the connection to the handler of its protocol, which serves it once the client has authenticated. */
  #pass(connection: Connection, head: readonly Uint8Array[], sniffed: Sniffed): void {
    const { name, login: rules, clock, timers } = this.#options;
    const { server, protocol, principal, acceptedMs, onClose } = sniffed;
    const session = new ClientSession(connection.remote.host, name, principal, acceptedMs);
    const provisional = this.#provisionals.get(connection);
    if (rules === undefined) {
      server.accept(connection, head, { session, onClose, admit: provisional?.admit });
      return;
    }
    const closesExpired = protocol === 'grpc';
    const onRefused = (reason: string): void => this.#reject(connection, reason);
    const stop = requireAuthentication(connection, session, {
      rules,
      clock,
      timers,
      acceptedMs,
      closesExpired,
      onRefused,
    });
    this.#sessions.set(connection, session);
    const closed = (): void => {
      this.#sessions.delete(connection);
      stop();
      onClose();
    };
    server.accept(connection, head, { session, onClose: closed, admit: admitAuthenticated(session) });
  }

  /** Logs and audits a client that failed to authenticate. */
  #reject(connection: Pick<Connection, 'remote'>, reason: string): void {
    const { audit, name: listener } = this.#options;
    audit?.connectionRefused({ host: connection.remote.host, listener, reason });
    this.#warn(connection, reason);
  }

  #warn({ remote }: Pick<Connection, 'remote'>, reason: string): void {
    this.#disconnectLog.add({ remote, listener: this.#options.name, reason });
  }
}

/** Undefined while there are too few bytes. A single byte that differs from the preface means Kafka's protocol. */
function protocolOf(head: readonly Uint8Array[]): 'grpc' | 'kafka' | undefined {
  let at = 0;
  for (const bytes of head) {
    for (const byte of bytes) {
      if (byte !== http2Preface[at]) return 'kafka';
      at++;
      if (at === http2Preface.length) return 'grpc';
    }
  }
  return undefined;
}
