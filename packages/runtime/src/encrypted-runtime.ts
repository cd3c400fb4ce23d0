import { type Address, formatAddress, type Network, NetworkError } from './network.ts';
import type { Runtime } from './runtime.ts';
import type { PeerCertificate, TlsSource } from './tls.ts';

/**
 * Returns the reason to reject a server whose certificate is valid but is not the expected certificate. Returns
 * undefined to accept the server.
 */
export type RefuseServer = (peer: PeerCertificate | undefined, address: Address) => string | undefined;

/** Wraps a runtime so that all connections that it opens use TLS. */
export function encryptedRuntime(runtime: Runtime, tls: TlsSource, refuse: RefuseServer = () => undefined): Runtime {
  const { network } = runtime;
  const encrypted: Network = {
    kind: network.kind,
    hostName: network.hostName,
    listen: (address, onConnection, options) => network.listen(address, onConnection, options),
    connect: async (address, options) => {
      const connection = await network.connect(address, { ...options, tls });
      const reason = refuse(connection.peer, address);
      if (reason === undefined) return connection;
      connection.destroy();
      throw new NetworkError('tls', `cannot connect to ${formatAddress(address)}: ${reason}`);
    },
  };
  // Copying the runtime would read all of its properties, and the runtime of a tool has no disk.
  return Object.create(runtime, { network: { value: encrypted, enumerable: true } }) as Runtime;
}
