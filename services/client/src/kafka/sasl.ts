import { apis, errorCodes } from '@naru/kafka-protocol';
import { type broker, RpcError } from '@naru/rpc';
import type { SaslPeer } from '../authentication/authentication.ts';
import type { KafkaConnection } from './connection.ts';

/** Carries the messages of one SASL exchange in SaslHandshake and SaslAuthenticate. */
export function saslPeer(connection: KafkaConnection): SaslPeer {
  return {
    remote: connection.remote,
    authenticate: async ({ mechanism, token }) => {
      const isFirst = mechanism !== '';
      const rejection = isFirst ? await handshake(connection, mechanism) : undefined;
      if (rejection !== undefined) return rejection;
      const response = await connection.call(apis.saslAuthenticate, { authBytes: token });
      const { errorCode, errorMessage, authBytes, sessionLifetimeMs } = response;
      // Kafka does not indicate when authentication is complete. Each mechanism has at most one challenge, which is in
      // the first response.
      const authenticated = errorCode === errorCodes.NONE && !(isFirst && authBytes.length > 0);
      const sentence = errorMessage?.replace(/\.?$/, '.') ?? '';
      return { errorCode, errorMessage: sentence, token: authBytes, authenticated, sessionLifetimeMs, mechanisms: [] };
    },
  };
}

/** Returns the error response if the broker rejects the mechanism. */
async function handshake(
  connection: KafkaConnection,
  mechanism: string,
): Promise<broker.AuthenticateResponse | undefined> {
  const { errorCode, mechanisms } = await connection.call(apis.saslHandshake, { mechanism }, { min: 1 });
  if (errorCode === errorCodes.NONE) return undefined;
  if (errorCode === errorCodes.ILLEGAL_SASL_STATE)
    throw new RpcError('unimplemented', 'the listener does not use SASL');
  const errorMessage = `the broker does not offer ${mechanism}, only ${mechanisms.join(', ')}`;
  return {
    errorCode,
    errorMessage,
    token: new Uint8Array(),
    authenticated: false,
    sessionLifetimeMs: 0,
    mechanisms: [...mechanisms],
  };
}
