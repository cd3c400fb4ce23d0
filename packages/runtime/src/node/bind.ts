import dns from 'node:dns/promises';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type ServerOpts } from 'node:net';
import process from 'node:process';
import { type Address, formatAddress } from '../network.ts';
import { toNetworkError } from './network-error.ts';

/** The code of the process warning that another program has the same port on another address of `localhost`. */
export const sharedPortWarning = 'NARU_SHARED_PORT';

/** The number of connections that the kernel queues until this process accepts them. */
const backlog = 4_096;

/** The sockets that accept connections for a server on the further addresses of `localhost`, by their addresses. */
const companions = new Map<string, { readonly owner: Server; readonly socket: Server }>();

/**
 * Makes a server listen, and returns its port. Fails with a `NetworkError`. `options` are those of the server's
 * connections. Stop the server with `unbind`.
 *
 * Node binds only the first address of a name. For `localhost` that is often ::1, whereas Java's clients try only
 * 127.0.0.1. This name is therefore bound on all of its addresses.
 */
export async function bind(server: Server, address: Address, options: ServerOpts): Promise<number> {
  try {
    if (address.host.toLowerCase() === 'localhost') return await bindLocalhost(server, address.port, options);
    // A configuration may list an address of localhost as a listener of its own.
    closeCompanion(formatAddress(address));
    return await listen(server, address);
  } catch (error) {
    unbind(server);
    throw toNetworkError(error, 'cannot listen on', address);
  }
}

/** Stops accepting connections. `onClosed` is the callback of `Server.close`. */
export function unbind(server: Server, onClosed?: () => void): void {
  for (const [key, { owner }] of companions) if (owner === server) closeCompanion(key);
  server.close(onClosed);
}

async function bindLocalhost(server: Server, requestedPort: number, options: ServerOpts): Promise<number> {
  // A container may have no hosts file. And glibc resolves a lone entry for ::1 to 127.0.0.1 if a client asks for IPv4.
  const found = await dns.lookup('localhost', { all: true }).catch(() => []);
  const hosts = new Set([...found.map(({ address }) => address), '127.0.0.1']);
  let port = requestedPort;
  let unavailable: unknown;
  for (const host of hosts) {
    try {
      if (!server.listening) port = await listen(server, { host, port });
      else if (host === '127.0.0.1' || host === '::1') await addCompanion(server, { host, port }, options);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      // The hosts file of a container lists ::1 even if IPv6 is disabled.
      if (code === 'EADDRNOTAVAIL' || code === 'EAFNOSUPPORT') unavailable = error;
      else if (code !== 'EADDRINUSE' || !server.listening) throw error;
      else if (requestedPort !== 0) warnOfSharedPort({ host, port });
      else {
        // The kernel has chosen a port that is free in only one family.
        unbind(server);
        return bindLocalhost(server, 0, options);
      }
    }
  }
  if (!server.listening) throw unavailable;
  return port;
}

/** This is not an error, because the clients that use the first address are served. */
function warnOfSharedPort(address: Address): void {
  const problem = `another server listens on ${formatAddress(address)}, and some clients of localhost will reach it`;
  process.emitWarning(`${problem}: stop it, or use another port`, { code: sharedPortWarning });
}

async function addCompanion(owner: Server, address: Address, options: ServerOpts): Promise<void> {
  const socket = createServer(options, (connection) => owner.emit('connection', connection));
  socket.maxConnections = owner.maxConnections;
  await listen(socket, address);
  companions.set(formatAddress(address), { owner, socket });
}

function closeCompanion(key: string): void {
  companions.get(key)?.socket.close();
  companions.delete(key);
}

async function listen(server: Server, { host, port }: Address): Promise<number> {
  await once(server.listen({ host: host || undefined, port, backlog }), 'listening');
  // A later error means that one connection could not be accepted because no file descriptor was free. The peer detects
  // the failure, and the server continues.
  server.on('error', () => {});
  return (server.address() as AddressInfo).port;
}
