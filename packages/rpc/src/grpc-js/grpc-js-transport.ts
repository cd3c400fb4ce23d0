import type { SocketTransport } from '../socket/socket-rpc.ts';
import { connectGrpcJs } from './grpc-js-channel.ts';
import { GrpcJsHost } from './grpc-js-host.ts';
import { loadGrpc } from './library.ts';

/** Loads grpc-js immediately, so that loading does not count against the timeout of the first connection. */
export function grpcJsTransport(): SocketTransport {
  const grpc = loadGrpc();
  return {
    host: (bindings, limits, options) => new GrpcJsHost(grpc, bindings, limits, options),
    connect: (dialed, handshake) => connectGrpcJs(grpc, dialed, handshake),
  };
}
