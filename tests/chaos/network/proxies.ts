import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { type ChaosNetwork, client, type Endpoint } from '../../harness/faults/network.ts';

/** A port that has a proxy in front of it. */
export interface ProxiedPort {
  readonly endpoint: Endpoint;
  readonly port: number;
}

/** State of one direction between two endpoints. */
interface Direction {
  cut: boolean;
  delayMs: number;
}

/**
 * A network that needs no privileges. Each node binds 127.x.1.n and advertises 127.x.2.n, where a proxy listens on the
 * same port. The proxy finds the client of a connection in /proc: it is the process that owns the other end of the
 * accepted socket. The proxy stops reading from a direction that is cut. The sender's bytes wait in the socket buffers,
 * as on a network that loses every packet until it heals. The end of a connection is not forwarded either.
 */
export class ProxyNetwork implements ChaosNetwork {
  readonly kind = 'proxies' as const;
  readonly canDelay = true;
  readonly #endpoints: readonly Endpoint[];
  readonly #net: number;
  readonly #pids = new Map<number, Endpoint>();
  readonly #directions = new Map<string, Direction>();
  readonly #pumps = new Set<Pump>();
  readonly #servers = new Map<ProxiedPort, Server>();
  readonly #sockets = new Set<Socket>();
  /** The connections whose client has not been looked up yet, and what to do with the result. */
  readonly #unidentified = new Map<Socket, (from: Endpoint) => void>();

  constructor(endpoints: readonly Endpoint[]) {
    this.#endpoints = endpoints;
    // Each run uses its own network of 127/8, so that two harnesses do not interfere.
    this.#net = 1 + (process.pid % 250);
  }

  /** Resolves when the proxies of all ports are listening. */
  async open(ports: readonly ProxiedPort[]): Promise<void> {
    await Promise.all(ports.map((port) => this.#listen(port)));
  }

  /** Refuses new connections, as the host of a dead process does. A proxy would accept them, and then reset them. */
  refuse(endpoint: Endpoint): void {
    for (const [port, server] of this.#servers) if (port.endpoint === endpoint) server.close();
  }

  async stopRefusing(endpoint: Endpoint): Promise<void> {
    for (const [port, server] of this.#servers)
      if (port.endpoint === endpoint && !server.listening) await this.#listen(port);
  }

  listenHost(endpoint: Endpoint): string {
    return `127.${this.#net}.1.${this.#number(endpoint)}`;
  }

  advertisedHost(endpoint: Endpoint): string {
    return `127.${this.#net}.2.${this.#number(endpoint)}`;
  }

  commandPrefix(): readonly string[] {
    return [];
  }

  started(endpoint: Endpoint, pid: number): void {
    this.#pids.set(pid, endpoint);
  }

  cut(from: Endpoint, to: Endpoint): void {
    this.#direction(from, to).cut = true;
    this.#changed();
  }

  delay(from: Endpoint, to: Endpoint, delayMs: number): void {
    this.#direction(from, to).delayMs = delayMs;
    this.#changed();
  }

  heal(): void {
    for (const direction of this.#directions.values()) {
      direction.cut = false;
      direction.delayMs = 0;
    }
    this.#changed();
  }

  close(): void {
    for (const server of this.#servers.values()) server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #number(endpoint: Endpoint): number {
    const index = this.#endpoints.indexOf(endpoint);
    if (index < 0) throw new Error(`no endpoint '${endpoint}'`);
    return index + 1;
  }

  #direction(from: Endpoint, to: Endpoint): Direction {
    const key = `${from}>${to}`;
    let direction = this.#directions.get(key);
    if (direction === undefined) {
      direction = { cut: false, delayMs: 0 };
      this.#directions.set(key, direction);
    }
    return direction;
  }

  /** A lookup stops all proxies for milliseconds, so it waits until a fault needs it. */
  #identifyClients(): void {
    if (this.#unidentified.size === 0 || !this.#directions.values().some((one) => one.cut || one.delayMs > 0)) return;
    const owners = ownersOfPorts(this.#pids);
    for (const [socket, assign] of this.#unidentified) assign(owners.get(socket.remotePort ?? 0) ?? client);
    this.#unidentified.clear();
  }

  #changed(): void {
    this.#identifyClients();
    for (const pump of this.#pumps) pump.update();
  }

  #listen(proxied: ProxiedPort): Promise<void> {
    const { endpoint, port } = proxied;
    const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) =>
      this.#accept(endpoint, port, socket),
    );
    this.#servers.set(proxied, server);
    return new Promise((resolve, reject) => {
      server.once('error', reject);
      server.listen(port, this.advertisedHost(endpoint), resolve);
    });
  }

  #accept(to: Endpoint, port: number, near: Socket): void {
    const far = connect({ host: this.listenHost(to), port, allowHalfOpen: true, noDelay: true });
    for (const socket of [near, far]) {
      this.#sockets.add(socket);
      socket.once('close', () => this.#sockets.delete(socket));
    }
    const [there, back] = [new Pump(near, far), new Pump(far, near)];
    this.#unidentified.set(near, (from) => {
      there.direction = this.#direction(from, to);
      back.direction = this.#direction(to, from);
    });
    near.once('close', () => this.#unidentified.delete(near));
    this.#identifyClients();
    for (const pump of [there, back]) {
      this.#pumps.add(pump);
      pump.onEnd = () => this.#pumps.delete(pump);
      pump.update();
    }
  }
}

/** Forwards the bytes of one direction of a connection. */
class Pump {
  onEnd: () => void = () => {};
  direction: Direction = { cut: false, delayMs: 0 };
  readonly #source: Socket;
  readonly #target: Socket;
  /** The queued data, in order, with its delivery time. Undefined bytes mark the end of the connection. */
  readonly #queue: { readonly atMs: number; readonly bytes: Buffer | undefined; readonly broken: boolean }[] = [];
  #timer: NodeJS.Timeout | undefined;

  constructor(source: Socket, target: Socket) {
    this.#source = source;
    this.#target = target;
    source.on('data', (bytes) => this.#arrived(bytes, false));
    source.once('end', () => this.#arrived(undefined, false));
    source.once('error', () => this.#arrived(undefined, true));
    source.once('close', (failed) => this.#arrived(undefined, failed));
    target.on('drain', () => this.update());
  }

  update(): void {
    if (this.direction.cut) {
      this.#source.pause();
      return;
    }
    if (this.#target.writableNeedDrain) this.#source.pause();
    else this.#source.resume();
    this.#deliver();
  }

  #arrived(bytes: Buffer | undefined, broken: boolean): void {
    this.#queue.push({ atMs: performance.now() + this.direction.delayMs, bytes, broken });
    this.#deliver();
  }

  #deliver(): void {
    if (this.direction.cut) return;
    for (;;) {
      const next = this.#queue[0];
      if (next === undefined) return;
      const waitMs = next.atMs - performance.now();
      if (waitMs > 0 && this.direction.delayMs > 0) {
        clearTimeout(this.#timer);
        this.#timer = setTimeout(() => this.#deliver(), waitMs);
        return;
      }
      this.#queue.shift();
      if (next.bytes !== undefined) {
        if (!this.#target.write(next.bytes)) this.#source.pause();
      } else this.#end(next.broken);
    }
  }

  #end(broken: boolean): void {
    if (!broken) this.#target.end();
    // Node cannot reset a socket during its shutdown. The socket would stay open, and the process would spin when it
    // exits.
    else if (this.#target.writableEnded && !this.#target.writableFinished) this.#target.destroy();
    else this.#target.resetAndDestroy();
    if (this.#source.destroyed) this.onEnd();
  }
}

/** The endpoints of the processes that have connected sockets, by the local port. */
function ownersOfPorts(pids: ReadonlyMap<number, Endpoint>): Map<number, Endpoint> {
  const byFile = new Map<string | undefined, Endpoint>();
  for (const [pid, endpoint] of pids) {
    try {
      for (const name of readdirSync(`/proc/${pid}/fd`)) byFile.set(readLink(`/proc/${pid}/fd/${name}`), endpoint);
    } catch {
      // The process has exited.
    }
  }
  const owners = new Map<number, Endpoint>();
  // The columns are a number, the local and the remote address, the state and, as the tenth, the inode.
  for (const line of readFileSync('/proc/net/tcp', 'utf8').split('\n')) {
    const columns = line.trim().split(/\s+/);
    const owner = byFile.get(`socket:[${columns[9]}]`);
    if (owner !== undefined && columns[3] !== '0A') owners.set(Number(`0x${columns[1]?.slice(-4)}`), owner);
  }
  return owners;
}

function readLink(path: string): string | undefined {
  try {
    return readlinkSync(path);
  } catch {
    return undefined;
  }
}
