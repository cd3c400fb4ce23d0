// Enforces re-authentication (KIP-368). A client must authenticate again before its SASL session expires, which is
// after `connections.max.reauth.ms` or when its token expires. The exchange itself is in `security/sasl/`.

import { type Api, ProtocolError } from '@naru/kafka-protocol';
import { RpcError } from '@naru/rpc';
import { isAllowedBeforeAuthentication } from '../requests/kafka/sasl.ts';
import type { ClientSession } from '../security/caller.ts';

/** Throws if a Kafka client sends a request after its session has expired. The error closes the connection. */
export function checkKafkaSession({ login }: ClientSession, { key, name }: Api): void {
  if (login?.isDue && !isAllowedBeforeAuthentication(key)) {
    throw new ProtocolError('unsupported', `sent ${name} after its SASL session had expired`);
  }
}

/** Throws if the session of a gRPC client has expired. The status makes the client retry on a new connection. */
export function checkGrpcSession({ login }: ClientSession): void {
  if (login?.isExpired) throw new RpcError('unavailable', 'the SASL session has expired');
}
