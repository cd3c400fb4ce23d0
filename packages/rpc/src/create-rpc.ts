import type { Runtime } from '@naru/runtime';
import { grpcJsTransport } from './grpc-js/grpc-js-transport.ts';
import type { Rpc, RpcOptions } from './rpc.ts';
import { SimulatedRpc } from './simulated/simulated-rpc.ts';
import { SocketRpc, type SocketTransport } from './socket/socket-rpc.ts';
import { connectWire } from './wire/wire-channel.ts';
import { WireHost } from './wire/wire-host.ts';

/** The implementations of gRPC. They use the same wire format, so each one can connect to the other. */
export type Transport = 'grpc-js' | 'built-in';

const builtIn: SocketTransport = {
  host: (bindings, limits, options) => new WireHost(bindings, limits, options),
  connect: connectWire,
};

/** Uses the built-in gRPC transport on a real network, and a simpler framing on a simulated network. */
export function createRpc(runtime: Runtime, options: RpcOptions = {}): Rpc {
  switch (runtime.network.kind) {
    case 'node':
      return new SocketRpc(runtime, builtIn, options);
    case 'simulated':
      return new SimulatedRpc(runtime, options);
  }
}

/**
 * Like `createRpc`, with a choice of the transport on a real network. It is a separate function so that bundles of the
 * client do not contain the grpc-js transport.
 */
export function createRpcWith(transport: Transport, runtime: Runtime, options: RpcOptions = {}): Rpc {
  if (transport === 'built-in' || runtime.network.kind === 'simulated') return createRpc(runtime, options);
  return new SocketRpc(runtime, grpcJsTransport(), options);
}
