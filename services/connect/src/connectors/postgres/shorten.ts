import type { Readable } from 'node:stream';

/** A message of the server begins with its letter and a length that does not count the letter. */
const frameBytes = 5;
const copyData = 'd'.charCodeAt(0);

/**
 * The driver collects a whole message before it reports it, and a row can have 1 GiB. This passes on only the first
 * `headBytes` of an unwanted CopyData message that spans several reads. The driver has reported all earlier messages
 * when `isUnwanted` is called. The session must be idle, so that the next byte begins a message.
 */
export function shortenMessages(socket: Readable, headBytes: number, isUnwanted: (head: Buffer) => boolean): void {
  const listeners = socket.listeners('data');
  const forward = (bytes: Buffer): void => {
    if (bytes.length > 0) for (const listener of listeners) listener.call(socket, bytes);
  };
  let undecided: Buffer | undefined;
  let remaining = 0;
  let isDiscarding = false;
  socket.removeAllListeners('data').on('data', (chunk: Buffer) => {
    const bytes = undecided?.length ? Buffer.concat([undecided, chunk]) : chunk;
    const endOf = (start: number): number => start + 1 + bytes.readUInt32BE(start + 1);
    const continued = Math.min(remaining, bytes.length);
    remaining -= continued;
    let at = continued;
    while (at + frameBytes <= bytes.length && endOf(at) <= bytes.length) at = endOf(at);
    forward(bytes.subarray(isDiscarding ? continued : 0, at));
    const tail = bytes.subarray(at);
    undecided = tail.length < frameBytes + headBytes ? tail : undefined;
    if (undecided) return;
    remaining = endOf(at) - bytes.length;
    isDiscarding = tail[0] === copyData && isUnwanted(tail.subarray(frameBytes));
    if (isDiscarding) tail.writeUInt32BE(frameBytes - 1 + headBytes, 1);
    forward(isDiscarding ? tail.subarray(0, frameBytes + headBytes) : tail);
  });
}
