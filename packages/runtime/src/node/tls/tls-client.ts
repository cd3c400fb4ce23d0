import { isIP, type Socket } from 'node:net';
import { connect, type TLSSocket } from 'node:tls';
import type { Address } from '../../network.ts';
import type { TlsSettings } from '../../tls.ts';
import { toTlsError } from '../../tls-error.ts';
import { secureContextOf } from './tls-context.ts';

/**
 * Starts TLS on a connected socket and verifies the server. On failure, closes the socket and rejects with
 * `NetworkError` `tls`.
 */
export function secure(raw: Socket, address: Address, settings: TlsSettings): Promise<TLSSocket> {
  return new Promise((resolve, reject) => {
    const fail = (error: unknown): void => {
      raw.destroy();
      reject(toTlsError(error, 'cannot connect to', address));
    };
    try {
      const socket = connect({
        socket: raw,
        host: address.host,
        // RFC 6066 allows only host names here, not addresses.
        servername: isIP(address.host) === 0 ? address.host : '',
        secureContext: secureContextOf(settings),
        ALPNProtocols: ['h2'],
        rejectUnauthorized: true,
        ...(settings.checksName === false ? { checkServerIdentity: () => undefined } : {}),
      });
      socket.once('error', fail);
      socket.once('secureConnect', () => {
        socket.off('error', fail).pause();
        resolve(socket);
      });
    } catch (error) {
      fail(error);
    }
  });
}
