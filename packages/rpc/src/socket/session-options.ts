import type { Http2Session, SecureServerOptions, ServerOptions, Settings } from 'node:http2';
import type { RpcLimits } from '../rpc.ts';

/**
 * Bytes that a peer may send on a stream before they are read. The window holds several large messages, but limits the
 * memory of a paused stream.
 */
export const streamWindowBytes = 4 * 1_048_576;
/** Bytes that a peer may have in flight on the whole connection. */
const sessionWindowBytes = 64 * 1_048_576;
const frameBytesMax = 1_048_576;
/** Sufficient for paths, deadlines and status messages; other metadata is ignored. */
const headerListBytesMax = 16_384;
const headerPairsMax = 64;
/** Megabytes of a session's buffers above which new streams are rejected. */
const sessionMegabytesMax = 256;
/** Streams that a client may open and reset in a burst, and per second after it (CVE-2023-44487). */
const streamResetBurst = 5_000;
const streamResetRate = 1_000;
const invalidFramesMax = 100;
const rejectedStreamsMax = 1_000;
const settingsEntriesMax = 32;

function settings(limits: RpcLimits): Settings {
  return {
    enablePush: false,
    initialWindowSize: streamWindowBytes,
    maxFrameSize: frameBytesMax,
    maxConcurrentStreams: limits.concurrentStreamsMax,
    maxHeaderListSize: headerListBytesMax,
  };
}

/** Client and server use the same limits, because neither trusts its peer. */
export function sessionOptions(limits: RpcLimits): ServerOptions & SecureServerOptions {
  return {
    settings: settings(limits),
    maxSessionMemory: sessionMegabytesMax,
    maxHeaderListPairs: headerPairsMax,
    maxSessionInvalidFrames: invalidFramesMax,
    maxSessionRejectedStreams: rejectedStreamsMax,
    maxSettings: settingsEntriesMax,
    streamResetBurst,
    streamResetRate,
  };
}

/** Enlarges the connection's receive window. Call it when the session is connected. */
export function openWindow(session: Http2Session): void {
  session.setLocalWindowSize(sessionWindowBytes);
}
