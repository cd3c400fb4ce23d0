import { once } from 'node:events';
import { Duplex, PassThrough } from 'node:stream';
import { connect, createServer, type TLSSocket } from 'node:tls';
import type { TlsSettings } from '../../tls.ts';
import { allowPartialTrustChain, contextOptions } from './tls-context.ts';

/**
 * Runs a handshake in memory, with the same certificate on the server and on the client, and returns OpenSSL's error
 * code for each side that is rejected. Node has no other way to verify a chain. Host names are not checked.
 */
export async function chainErrors(settings: TlsSettings): Promise<string[]> {
  const options = { ...contextOptions(settings), rejectUnauthorized: false };
  const server = createServer({ ...options, requestCert: true });
  allowPartialTrustChain(server);
  const [requests, responses] = [new PassThrough(), new PassThrough()];
  server.emit('connection', Duplex.from({ readable: requests, writable: responses }));
  const socket = Duplex.from({ readable: responses, writable: requests });
  const client = connect({ ...options, socket, checkServerIdentity: () => undefined });
  server.on('tlsClientError', (error) => client.destroy(error));
  const [[accepted]] = await Promise.all([once(server, 'secureConnection'), once(client, 'secureConnect')]);
  return [client, accepted as TLSSocket].flatMap((side) => (side.authorized ? [] : String(side.authorizationError)));
}
