export type WindowFormat = 'session-window' | 'window-store' | 'time-window';

/** The number of bytes that Kafka Streams appends to a key. */
export const windowBytes: Readonly<Record<WindowFormat, number>> = {
  // The end and the start.
  'session-window': 16,
  // The start.
  'time-window': 8,
  // The start and a sequence number.
  'window-store': 12,
};

const plausibleMs = { from: Date.UTC(2000, 0), to: Date.UTC(2100, 0) };

function timeAt(key: Buffer, fromEnd: number): number {
  return Number(key.readBigInt64BE(key.length - fromEnd));
}

/** Recognizes a windowed key by the times at its end. */
export function guessWindow(key: Buffer): WindowFormat | undefined {
  const hasTime = (fromEnd: number): boolean => {
    if (key.length <= fromEnd || key[key.length - fromEnd] !== 0) return false;
    const time = timeAt(key, fromEnd);
    return time >= plausibleMs.from && time < plausibleMs.to;
  };
  if (hasTime(8)) return hasTime(16) && timeAt(key, 16) >= timeAt(key, 8) ? 'session-window' : 'time-window';
  return hasTime(12) ? 'window-store' : undefined;
}

/** Throws if the key does not end with such a window. */
export function readWindow(key: Buffer, format: WindowFormat): object {
  if (key.length < windowBytes[format]) throw new Error(`a windowed key has at least ${windowBytes[format]} bytes`);
  const time = (fromEnd: number): string => {
    const date = new Date(timeAt(key, fromEnd));
    if (Number.isNaN(date.getTime())) throw new Error('the key does not end with the time of a window');
    return date.toISOString();
  };
  if (format === 'session-window') return { start: time(8), end: time(16) };
  const sequence = format === 'window-store' ? key.readUInt32BE(key.length - 4) : 0;
  return { start: time(windowBytes[format]), ...(sequence > 0 && { sequence }) };
}
