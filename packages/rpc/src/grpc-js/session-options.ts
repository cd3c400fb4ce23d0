import type { ServerOptions } from 'node:http2';
import {
  frameBytesMax,
  headerListBytesMax,
  pausedBytesMax,
  streamResetBurst,
  streamResetRate,
  streamWindowBytes,
} from '../http2/protocol.ts';
import type { RpcLimits } from '../rpc.ts';

const headerPairsMax = 64;
const invalidFramesMax = 100;
const rejectedStreamsMax = 1_000;
const settingsEntriesMax = 32;

/** Gives the `node:http2` sessions of grpc-js the limits of the built-in transport. */
export function sessionOptions(limits: RpcLimits): ServerOptions {
  return {
    settings: {
      enablePush: false,
      initialWindowSize: streamWindowBytes,
      maxFrameSize: frameBytesMax,
      maxConcurrentStreams: limits.concurrentStreamsMax,
      maxHeaderListSize: headerListBytesMax,
    },
    maxSessionMemory: pausedBytesMax / 1_048_576,
    maxHeaderListPairs: headerPairsMax,
    maxSessionInvalidFrames: invalidFramesMax,
    maxSessionRejectedStreams: rejectedStreamsMax,
    maxSettings: settingsEntriesMax,
    streamResetBurst,
    streamResetRate,
  };
}
