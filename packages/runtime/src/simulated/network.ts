import { assert } from '../assert.ts';
import { formatMs } from '../clock.ts';
import { connectByName } from '../connect-by-name.ts';
import { NameCache } from '../name-cache.ts';
import {
  type Address,
  type Connection,
  connectTimeoutMsDefault,
  formatAddress,
  type HandshakeEnd,
  type Listener,
  type Network,
  type NetworkConnectOptions,
  NetworkError,
  type NetworkErrorCode,
  type NetworkListenOptions,
} from '../network.ts';
import type { Runtime } from '../runtime.ts';
import type { TlsSource } from '../tls.ts';
import { shakeHands } from './certificates.ts';
import { type EndOptions, SimulatedConnection } from './connection.ts';
import { SimulatedDns } from './dns.ts';
import type { EventLoop } from './event-loop.ts';
import type { EventOwner } from './event-queue.ts';
import { type Bottleneck, Link } from './link.ts';
import { Pipe } from './pipe.ts';
import type { SimulatedProcess } from './process.ts';
import type { Delay, SeededRandom } from './seeded-random.ts';

/** Delay between two hosts of one data centre. */
export const networkDelayDefault: Delay = { minMs: 0.1, meanMs: 0.3 };

const loopbackDelay: Delay = { minMs: 0.01, meanMs: 0.02 };

/** The first ephemeral port. */
const ephemeralPortMin = 32_768;

interface ListeningPort extends NetworkListenOptions {
  readonly process: SimulatedProcess;
  readonly onConnection: (connection: Connection) => void;
}

/** The network state of a machine. */
interface Host {
  /** As the owner of the events in which packets arrive, with the machine's current name. */
  readonly receiver: EventOwner & { host: string };
  /** By receiver. */
  readonly links: Map<Host, Link>;
  readonly ports: Map<number, ListeningPort>;
  nextPort: number;
  /** Without power, the machine does not respond. With power but without a listener, it refuses connections. */
  powered: boolean;
  /** Connection ends that were lost in a power loss and that their peers still consider open. */
  orphans: SimulatedConnection[];
}

export interface Direction {
  /** Affects only the direction from the first to the second host. */
  readonly oneWay?: boolean;
}

/** The network between the nodes. Its methods inject faults. Hosts have the names of the nodes. */
export class SimulatedNetwork {
  readonly dns: SimulatedDns;
  readonly #loop: EventLoop;
  readonly #random: SeededRandom;
  readonly #delay: Delay;
  readonly #hosts = new Map<string, Host>();
  /** The hosts that have taken the address of another host, by that address. */
  readonly #owners = new Map<string, string>();
  /** The addresses that stay with a machine when its name changes. */
  readonly #fixedAddresses = new Map<string, Host>();
  /** In the order of their creation. */
  readonly #links: Link[] = [];
  readonly #connections = new Set<SimulatedConnection>();

  constructor(loop: EventLoop, random: SeededRandom, delay: Delay) {
    this.#loop = loop;
    this.#random = random;
    this.#delay = delay;
    this.dns = new SimulatedDns(random, (name) => this.#hosts.has(name) || this.#fixedAddresses.has(name));
  }

  /** Partitions two hosts: data is delayed until `heal`, and neither side is notified. */
  cut(a: string, b: string, direction?: Direction): void {
    for (const link of this.#linksBetween(a, b, direction)) link.cut();
  }

  /** Like `cut`, but new connections are refused, as with the target REJECT of iptables. */
  reject(a: string, b: string): void {
    this.cut(a, b);
    for (const link of this.#linksBetween(a, b)) link.rejects = true;
  }

  /** Partitions a host from all others. */
  isolate(host: string): void {
    for (const other of this.#hosts.keys()) if (other !== host) this.cut(host, other);
  }

  /** Drops the packets above this size until `heal`. Later data of the same connection waits behind them. */
  dropLargePackets(a: string, b: string, bytesMax: number, direction?: Direction): void {
    for (const link of this.#linksBetween(a, b, direction)) link.packetBytesMax = bytesMax;
  }

  heal(a: string, b: string, direction?: Direction): void {
    for (const link of this.#linksBetween(a, b, direction)) link.heal();
  }

  healAll(): void {
    for (const link of this.#links) link.heal();
  }

  /** Delays everything that is sent between two hosts during the next `durationMs`. */
  clog(a: string, b: string, durationMs: number, direction?: Direction): void {
    for (const link of this.#linksBetween(a, b, direction)) link.clog(durationMs);
  }

  setDelay(a: string, b: string, delay: Delay, direction?: Direction): void {
    for (const link of this.#linksBetween(a, b, direction)) link.delay = delay;
  }

  /** Loses this share of the packets. A lost packet arrives late, and delays the later ones of its connection. */
  setLoss(a: string, b: string, share: number, direction?: Direction): void {
    assert(share < 1, 'a link that loses every packet is a cut');
    for (const link of this.#linksBetween(a, b, direction)) link.loss = share;
  }

  /** Leads all data from the senders to the receivers through one line, whose speed can be changed later. */
  narrow(senders: readonly string[], receivers: readonly string[], bytesPerSecond: number): Bottleneck {
    const bottleneck = { bytesPerSecond, carriedBytes: 0, busyUntilMs: 0 };
    for (const from of senders) for (const to of receivers) this.#link(from, to).bottleneck = bottleneck;
    return bottleneck;
  }

  /** Resets the connections between two hosts, or all connections of one host. Returns their number. */
  resetConnections(a: string, b?: string): number {
    let count = 0;
    for (const connection of this.#connections) {
      const [here, there] = [connection.process.host, connection.remote.host];
      const isBetween = (here === a && there === (b ?? there)) || (there === a && here === (b ?? here));
      if (!isBetween) continue;
      connection.resetBothEnds();
      count++;
    }
    return Math.ceil(count / 2);
  }

  /**
   * Gives each host the address of the next one, and the last host that of the first, as after a restart of containers.
   * Their connections break. The DNS returns the former addresses until `publishAddresses`.
   */
  rotateAddresses(hosts: readonly string[]): void {
    const addresses = hosts.map((host) => [...this.#owners].find(([, owner]) => owner === host)?.[0] ?? host);
    for (const [index, host] of hosts.entries()) {
      this.#owners.set(addresses[(index + 1) % hosts.length] as string, host);
      this.resetConnections(host);
    }
  }

  publishAddresses(): void {
    for (const [address, host] of this.#owners) this.dns.aliases.set(host, address);
  }

  /** Gives a machine a second address, which it keeps when it exchanges its name. */
  addAddress(host: string, address: string): void {
    this.#fixedAddresses.set(address, this.#host(host));
  }

  /** @internal */
  addHost(name: string): void {
    const receiver = { host: name, alive: true, paused: false, hold: () => {} };
    const links = new Map();
    this.#hosts.set(name, {
      receiver,
      links,
      ports: new Map(),
      nextPort: ephemeralPortMin,
      powered: true,
      orphans: [],
    });
  }

  /** @internal */
  exchangeNames(a: string, b: string): void {
    const [first, second] = [this.#host(a), this.#host(b)];
    first.receiver.host = b;
    second.receiver.host = a;
    this.#hosts.set(a, second).set(b, first);
  }

  /** @internal The network as one process sees it. */
  networkOf(
    process: SimulatedProcess,
    time: Pick<Runtime, 'clock' | 'timers'>,
  ): Pick<Runtime, 'network' | 'resolveAhead'> {
    const names = new NameCache(time.clock, this.dns.lookupOf(process));
    const network: Network = {
      kind: 'simulated',
      hostName: process.host,
      listen: (address, onConnection, options) => this.#listen({ ...options, process, onConnection }, address),
      connect: (address, options = {}) => {
        const { timeoutMs = connectTimeoutMsDefault } = options;
        if (!process.alive || isOwnName(address.host))
          return this.#connect(process, address, options, process.host, timeoutMs);
        return connectByName(names.refresh(address.host), {
          ...options,
          ...time,
          timeoutMs,
          dial: async ([first = ''], leftMs) => {
            const host = this.#fixedAddresses.get(first)?.receiver.host ?? this.#owners.get(first) ?? first;
            const connection = await this.#connect(process, address, options, host, leftMs);
            const isOpen = (): boolean => this.#connections.has(connection);
            return { connection, address: first, isOpen, close: () => connection.destroy() };
          },
          errorOf: ({ message }) => networkError('unreachable', address, message),
        });
      },
    };
    const resolveAhead = (peers: Iterable<Address>, signal?: AbortSignal, ageMsMax?: number): void => {
      for (const { host } of peers) if (process.alive && !isOwnName(host)) names.resolveAhead(host, signal, ageMsMax);
    };
    return { network, resolveAhead };
  }

  /**
   * @internal Closes the ports and connections of a process that has exited. With `silent`, its peers are not notified.
   */
  onProcessEnded(process: SimulatedProcess, silent: boolean): void {
    const host = this.#host(process.host);
    for (const [port, listening] of host.ports) if (listening.process === process) host.ports.delete(port);
    for (const connection of this.#connections) {
      if (connection.process !== process) continue;
      if (silent) host.orphans.push(connection);
      connection.onProcessEnded(silent);
    }
  }

  /** @internal */
  powerOff(hostName: string): void {
    this.#host(hostName).powered = false;
  }

  /** @internal */
  powerOn(hostName: string): void {
    const host = this.#host(hostName);
    host.powered = true;
    for (const connection of host.orphans.splice(0)) connection.onPowerRestored();
  }

  #listen(listening: ListeningPort, address: Address): Promise<Listener> {
    const { process } = listening;
    const host = this.#host(process.host);
    const port = address.port === 0 ? this.#freePort(host) : address.port;
    return new Promise((resolve, reject) => {
      if (!process.alive) return;
      if (host.ports.has(port)) {
        const error = networkError('address-in-use', address, 'the address is in use');
        process.after(0, () => reject(error));
        return;
      }
      host.ports.set(port, listening);
      const close = async (): Promise<void> => {
        if (host.ports.get(port) === listening) host.ports.delete(port);
        await process.wait(0);
      };
      process.after(0, () => resolve({ address: { host: address.host, port }, close }));
    });
  }

  #connect(
    process: SimulatedProcess,
    address: Address,
    options: NetworkConnectOptions,
    host: string,
    leftMs: number,
  ): Promise<SimulatedConnection> {
    const { timeoutMs = connectTimeoutMsDefault, tls } = options;
    return new Promise((resolve, reject) => {
      if (!process.alive) return;
      const timer = process.after(leftMs, () => {
        settle(() => reject(networkError('timeout', address, `no connection within ${formatMs(timeoutMs)}`)));
      });
      let settled = false;
      const settle = (outcome: () => void): boolean => {
        if (settled) return false;
        settled = true;
        timer.run = undefined;
        outcome();
        return true;
      };
      this.#handshake(process, this.#host(host), address, {
        tls,
        connected: (connection) => {
          if (!settle(() => resolve(connection))) connection.destroy();
        },
        refused: () => settle(() => reject(networkError('refused', address, 'connection refused'))),
        notTrusted: (reason) => settle(() => reject(networkError('tls', address, reason))),
      });
    });
  }

  /**
   * The handshake consists of one packet in each direction. The target's operating system responds even if its process
   * is paused.
   */
  #handshake(process: SimulatedProcess, target: Host, address: Address, answer: Answer): void {
    const there = this.#link(process.host, target.receiver.host);
    const back = this.#link(target.receiver.host, process.host);
    if (there.rejects) return void process.after(0, answer.refused);
    const localPort = this.#freePort(this.#host(process.host));
    there.transmitHandshake(() => {
      if (!target.powered) return;
      const listening = target.ports.get(address.port);
      if (listening === undefined) {
        back.transmitHandshake(() => process.after(0, answer.refused));
        return;
      }
      if (!process.alive) return;
      const [outgoing, incoming] = [new Pipe(there), new Pipe(back)];
      const server = { host: target.receiver.host, port: address.port };
      const client = { host: process.host, port: localPort };
      const isPlain = answer.tls === undefined && listening.allowsPlaintext === true;
      const result = shakeHands(address.host, answer.tls?.(), isPlain ? undefined : listening.tls?.());
      const peers = 'reason' in result ? { client: undefined, server: undefined } : result;
      const ours = this.#end({ process, remote: server, peer: peers.server, outgoing, incoming });
      const theirs = this.#end({
        process: listening.process,
        remote: client,
        peer: peers.client,
        outgoing: incoming,
        incoming: outgoing,
      });
      const refusal = 'reason' in result ? result : undefined;
      listening.process.after(0, () => {
        if (isPlain) listening.onConnection(theirs);
        else acceptAt(listening, theirs, refusal?.reason);
      });
      back.transmitHandshake(() =>
        process.after(0, () => {
          if (refusal?.refusedBy !== 'client') return answer.connected(ours);
          ours.destroy();
          answer.notTrusted(refusal.reason);
        }),
      );
    });
  }

  #end(options: Omit<EndOptions, 'random'>): SimulatedConnection {
    const end = new SimulatedConnection({ ...options, random: this.#random }, () => this.#connections.delete(end));
    this.#connections.add(end);
    return end;
  }

  #freePort(host: Host): number {
    while (host.ports.has(host.nextPort)) host.nextPort++;
    return host.nextPort++;
  }

  #host(name: string): Host {
    const host = this.#hosts.get(name);
    if (host === undefined) throw new Error(`no host ${name}`);
    return host;
  }

  #linksBetween(a: string, b: string, direction?: Direction): Link[] {
    this.#host(a);
    this.#host(b);
    return direction?.oneWay ? [this.#link(a, b)] : [this.#link(a, b), this.#link(b, a)];
  }

  #link(from: string, to: string): Link {
    const [{ links }, target] = [this.#host(from), this.#host(to)];
    let link = links.get(target);
    if (link === undefined) {
      link = new Link(this.#loop, this.#random, from === to ? loopbackDelay : this.#delay, target.receiver);
      links.set(target, link);
      this.#links.push(link);
    }
    return link;
  }
}

/** The listener's side of a handshake. A listener without TLS accepts every connection. */
function acceptAt(listening: ListeningPort, connection: SimulatedConnection, refusal: string | undefined): void {
  const admit = (end: HandshakeEnd | undefined): void => {
    end?.(refusal === undefined ? undefined : networkError('tls', connection.remote, refusal));
    if (end === undefined || refusal !== undefined) connection.destroy();
    else listening.onConnection(connection);
  };
  if (listening.tls === undefined) {
    listening.onConnection(connection);
    return;
  }
  const end = listening.onHandshake === undefined ? () => {} : listening.onHandshake(connection.remote);
  if (end instanceof Promise) end.then(admit);
  else admit(end);
}

interface Answer {
  readonly tls: TlsSource | undefined;
  readonly connected: (connection: SimulatedConnection) => void;
  readonly refused: () => void;
  readonly notTrusted: (reason: string) => void;
}

function isOwnName(host: string): boolean {
  return host === 'localhost' || host === '127.0.0.1' || host === '::1' || host === '0.0.0.0' || host === '::';
}

function networkError(code: NetworkErrorCode, address: Address, text: string): NetworkError {
  return new NetworkError(code, `${formatAddress(address)}: ${text}`);
}
