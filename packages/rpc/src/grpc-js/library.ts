/**
 * Loads grpc-js on first use, and contains every access to its private members. The manifests pin the exact version of
 * grpc-js for this reason. The transport contract fails if a new version changes one of these members.
 */
import type { ServerHttp2Session, ServerOptions } from 'node:http2';
import module from 'node:module';
import type { Socket } from 'node:net';
import type * as Grpc from '@grpc/grpc-js';
import { assert } from '@naru/runtime';

export type { Grpc };

/** Loads a package synchronously, so that processes that do not use it do not pay for it. */
export function load<Module>(name: string): Module {
  // `import.meta` is empty if a bundler has converted this module to CommonJS, which has `__filename` instead.
  return module.createRequire((import.meta.url as string | undefined) ?? __filename)(name) as Module;
}

/** A channel option: a function that returns the socket that the channel uses instead of opening its own. */
export const socketOption = 'naru.socket';

interface Connector {
  tcpConnect(address: unknown, options: Grpc.ChannelOptions): Promise<Socket>;
}

let library: typeof Grpc | undefined;

/** grpc-js has no public way to supply a client's socket. Channels without `socketOption` are not affected. */
export function loadGrpc(): typeof Grpc {
  if (library !== undefined) return library;
  const grpc = load<typeof Grpc>('@grpc/grpc-js');
  const { prototype } = load<{ Http2SubchannelConnector: { prototype: Connector } }>(
    '@grpc/grpc-js/build/src/transport.js',
  ).Http2SubchannelConnector;
  const { tcpConnect } = prototype;
  assert(typeof tcpConnect === 'function', 'the installed version of @grpc/grpc-js is not the pinned version');
  prototype.tcpConnect = function (address, options) {
    return options[socketOption]?.() ?? tcpConnect.call(this, address, options);
  };
  library = grpc;
  return grpc;
}

interface ServerMembers {
  readonly commonServerOptions: ServerOptions;
  readonly http2Servers: Map<unknown, { readonly sessions: Set<ServerHttp2Session> }>;
}

/**
 * Passes the only connection of `server` to it and returns the HTTP/2 session. grpc-js has no option for a server's
 * flow-control window, whose default of 64 KiB would limit a Raft stream to 64 KiB per round trip.
 */
export function injectConnection(server: Grpc.Server, socket: Socket, options: ServerOptions): ServerHttp2Session {
  const { commonServerOptions, http2Servers } = server as unknown as ServerMembers;
  Object.assign(commonServerOptions, options);
  // Node's HTTP/2 server rejects a TLS client that has not used ALPN. The built-in transport accepts it.
  Object.assign(socket, { alpnProtocol: 'h2' });
  server.createConnectionInjector(loadGrpc().ServerCredentials.createInsecure()).injectConnection(socket);
  const [session] = [...http2Servers.values()].flatMap(({ sessions }) => [...sessions]);
  assert(session !== undefined, 'grpc-js has not created a session for the connection');
  return session;
}

export interface Status {
  readonly code: number;
  readonly details: string;
}

/** Reports each status that a server call sends, including those for oversized messages and expired deadlines. */
export function onStatusSent(
  stream: Grpc.ServerDuplexStream<Buffer, Buffer>,
  listener: (status: Status) => void,
): void {
  const { call } = stream as unknown as { readonly call: Grpc.ServerInterceptingCallInterface };
  const { sendStatus } = call;
  call.sendStatus = (status) => {
    sendStatus.call(call, status);
    listener(status);
  };
}
