import dns from 'node:dns';
import { connect as connectSocket, createServer, isIP, type LookupFunction, type Server, type Socket } from 'node:net';
import { hostname } from 'node:os';
import process from 'node:process';
import { formatMs } from '../clock.ts';
import { connectByName } from '../connect-by-name.ts';
import type { AdmitConnection } from '../descriptors/connection-share.ts';
import { NameCache } from '../name-cache.ts';
import {
  type Address,
  type Connection,
  connectionHighWaterMarkBytes,
  connectTimeoutMsDefault,
  formatAddress,
  type Listener,
  type Network,
  type NetworkConnectOptions,
  NetworkError,
  type NetworkListenOptions,
} from '../network.ts';
import { peerTimers } from '../scheduling/peer-timers.ts';
import { toTlsError } from '../tls-error.ts';
import { bind, unbind } from './bind.ts';
import { nodeClock } from './clock.ts';
import { NodeConnection } from './connection.ts';
import { toNetworkError } from './network-error.ts';
import { nextTick, setImmediate } from './real-time.ts';
import { acceptWithReusedReads, withReusedReads } from './socket-reads.ts';
import { nodeTimers } from './timers.ts';
import { routeByProtocol } from './tls/protocol-detection.ts';
import { TlsAcceptor } from './tls/tls-acceptor.ts';
import { secure } from './tls/tls-client.ts';

const socketOptions = {
  noDelay: true,
  /** Probes idle connections, so that the kernel detects peers that have silently disappeared. */
  keepAlive: true,
  keepAliveInitialDelay: 30_000,
  highWaterMark: connectionHighWaterMarkBytes,
} as const;

const timers = peerTimers(nodeTimers);

export const nodeNetwork: Network = { kind: 'node', hostName: hostname(), listen, connect };

/** One for the process, like the threads that run the lookups. */
const names = new NameCache(nodeClock, (host, onResult) => {
  // The options of `net.connect`.
  const options = { all: true, hints: process.platform === 'win32' ? 0 : dns.ADDRCONFIG } as const;
  try {
    dns.lookup(host, options, (error, found) => onResult(error ?? found.map(({ address }) => address)));
  } catch (error) {
    onResult(error as Error);
  }
});

export function resolveAhead(peers: Iterable<Address>, signal?: AbortSignal, addressAgeMsMax?: number): void {
  for (const { host } of peers) if (isName(host)) names.resolveAhead(host, signal, addressAgeMsMax);
}

function isName(host: string): boolean {
  return host !== '' && isIP(host) === 0;
}

async function listen(
  address: Address,
  onConnection: (connection: Connection) => void,
  { tls, allowsPlaintext, onHandshake, admit }: NetworkListenOptions = {},
): Promise<Listener> {
  const acceptPlain = (socket: Socket): void => onConnection(new NodeConnection(socket));
  if (tls === undefined) {
    const accept = admitted(admit, acceptPlain);
    return listenRaw(address, true, (socket) => accept(acceptWithReusedReads(socket, connectionHighWaterMarkBytes)));
  }
  let acceptor: TlsAcceptor;
  try {
    acceptor = new TlsAcceptor(tls, onConnection, onHandshake);
  } catch (error) {
    throw toTlsError(error, 'cannot listen on', address);
  }
  const shakeHands = (socket: Socket): void => acceptor.accept(socket);
  const accept = (socket: Socket): void => routeByProtocol(socket, shakeHands, acceptPlain);
  const listener = await listenRaw(address, false, admitted(admit, allowsPlaintext ? accept : shakeHands));
  return {
    address: listener.address,
    close: () => {
      acceptor.close();
      return listener.close();
    },
  };
}

type OnSocket = (socket: Socket) => void;

/**
 * Forwards the sockets that `admit` accepts. A socket that has not sent any data yet may be closed in favour of a newer
 * socket.
 */
function admitted(admit: AdmitConnection | undefined, onSocket: OnSocket): OnSocket {
  if (admit === undefined) return onSocket;
  return (socket) => {
    const release = admit({ isIdle: () => socket.bytesRead === 0, close: () => socket.destroy() });
    if (release === undefined) return;
    socket.once('close', release);
    onSocket(socket);
  };
}

async function listenRaw(address: Address, pauseOnConnect: boolean, onSocket: OnSocket): Promise<Listener> {
  const options = { ...socketOptions, pauseOnConnect };
  const server = createServer(options, onSocket);
  const port = await bind(server, address, options);
  return { address: { host: address.host, port }, close: () => close(server) };
}

/** The callback of `server.close` waits until all open connections have closed, but the port is free after one turn. */
function close(server: Server): Promise<void> {
  unbind(server);
  return new Promise((resolve) => setImmediate(resolve));
}

function connect(address: Address, options: NetworkConnectOptions = {}): Promise<Connection> {
  const timeoutMs = options.timeoutMs ?? connectTimeoutMsDefault;
  if (!isName(address.host)) return dial(address, options, timeoutMs);
  return connectByName(names.refresh(address.host), {
    ...options,
    clock: nodeClock,
    timers,
    timeoutMs,
    dial: async (addresses, leftMs, signal) => {
      const found = addresses.map((one) => ({ address: one, family: isIP(one) }));
      const lookup: LookupFunction = (_host, _options, callback) => nextTick(callback, null, found);
      const connection = await dial(address, options, leftMs, lookup, signal);
      const { socket, remote } = connection;
      return { connection, address: remote.host, isOpen: () => !socket.destroyed, close: () => socket.destroy() };
    },
    errorOf: (cause) => toNetworkError(cause, 'cannot connect to', address),
  });
}

/** The socket keeps the host name, which TLS verifies. */
function dial(
  address: Address,
  { timeoutMs, tls }: NetworkConnectOptions,
  leftMs: number,
  lookup?: LookupFunction,
  signal?: AbortSignal,
): Promise<NodeConnection> {
  const waitMs = timeoutMs ?? connectTimeoutMsDefault;
  return new Promise((resolve, reject) => {
    // For a host name with several addresses, each attempt except the last is allowed a third of the timeout instead of
    // Node's 250 ms. An unreachable address then uses only a third of the timeout, and a distant address can still be
    // reached.
    const autoSelectFamilyAttemptTimeout = Math.max(250, Math.floor(waitMs / 3));
    const { host, port } = address;
    const options = { ...socketOptions, host, port, lookup, autoSelectFamily: true, autoSelectFamilyAttemptTimeout };
    const socket =
      tls === undefined ? withReusedReads((onread) => connectSocket({ ...options, onread })) : connectSocket(options);
    const fail = (error: unknown): void => {
      timeout.cancel();
      // Later errors (from `destroy` after the timeout, or from the next address of the name) are ignored.
      socket.off('connect', succeed).on('error', () => {});
      socket.destroy();
      reject(toNetworkError(error, 'cannot connect to', address));
    };
    const succeed = (): void => {
      if (tls !== undefined) {
        secure(socket, address, tls()).then((secured) => {
          timeout.cancel();
          socket.off('error', fail).on('error', () => {});
          resolve(new NodeConnection(secured, socket));
        }, fail);
        return;
      }
      timeout.cancel();
      socket.off('error', fail).pause();
      resolve(new NodeConnection(socket));
    };
    const timeout = timers.after(leftMs, () => {
      const missing = socket.connecting || tls === undefined ? 'no connection' : 'no TLS handshake';
      fail(
        new NetworkError(
          'timeout',
          `cannot connect to ${formatAddress(address)}: ${missing} within ${formatMs(waitMs)}`,
        ),
      );
    });
    signal?.addEventListener('abort', () => fail(signal.reason), { once: true });
    socket.once('error', fail);
    socket.once('connect', succeed);
  });
}
