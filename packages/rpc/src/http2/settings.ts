import {
  frameBytesMax,
  Http2Error,
  headerListBytesMax,
  initialFrameBytesMax,
  initialWindowBytes,
  int31Max,
  settingIds,
  streamWindowBytes,
} from './protocol.ts';

/** The settings of a peer that affect what is sent to it. */
export interface PeerSettings {
  readonly concurrentStreamsMax: number;
  readonly streamWindowBytes: number;
  readonly frameBytesMax: number;
}

export const initialSettings: PeerSettings = {
  concurrentStreamsMax: Number.POSITIVE_INFINITY,
  streamWindowBytes: initialWindowBytes,
  frameBytesMax: initialFrameBytesMax,
};

const entryBytes = 6;

export function encodeSettings(concurrentStreamsMax: number): Buffer {
  const entries = [
    [settingIds.enablePush, 0],
    [settingIds.maxConcurrentStreams, concurrentStreamsMax],
    [settingIds.initialWindowSize, streamWindowBytes],
    [settingIds.maxFrameSize, frameBytesMax],
    [settingIds.maxHeaderListSize, headerListBytesMax],
  ] as const;
  const payload = Buffer.alloc(entryBytes * entries.length);
  for (const [index, [id, value]] of entries.entries()) {
    payload.writeUInt32BE(value, payload.writeUInt16BE(id, entryBytes * index));
  }
  return payload;
}

/** Applies a SETTINGS frame. Unknown settings are ignored, as the protocol requires. Throws `Http2Error`. */
export function updateSettings(before: PeerSettings, payload: Buffer): PeerSettings {
  if (payload.length % entryBytes !== 0) throw new Http2Error('frameSizeError', 'SETTINGS ends inside an entry');
  const settings = { ...before };
  for (let at = 0; at < payload.length; at += entryBytes) {
    const id = payload.readUInt16BE(at);
    const value = payload.readUInt32BE(at + 2);
    if (id === settingIds.maxConcurrentStreams) settings.concurrentStreamsMax = value;
    else if (id === settingIds.initialWindowSize) settings.streamWindowBytes = value;
    else if (id === settingIds.maxFrameSize) settings.frameBytesMax = value;
    else if (id === settingIds.enablePush && value > 1)
      throw new Http2Error('protocolError', `ENABLE_PUSH is ${value}`);
  }
  if (settings.streamWindowBytes > int31Max) throw new Http2Error('flowControlError', 'the window is too large');
  if (settings.frameBytesMax < initialFrameBytesMax || settings.frameBytesMax > 0xff_ffff) {
    throw new Http2Error('protocolError', `the maximum frame size ${settings.frameBytesMax} is invalid`);
  }
  return settings;
}
