import { readFile } from 'node:fs/promises';
import { SocketAddress } from 'node:net';
import type { StalledPeer } from '../resident-memory.ts';

/** Closing a connection with a shorter queue would free too little. */
const queuedBytesMin = 65_536;
const tickMs = 10;
/** The local port, remote address, send queue and timer of a socket that waits to retransmit (1) or to probe (4). */
const waitingSocket = /^ *\d+: \w+:(\w+) (\w+):(\w+) \w+ (\w+):\w+ 0[14]:(\w+)/gm;

/**
 * The peers that have accepted no data for at least about `stalledMs`. Node counts a write as complete once the kernel
 * has it, so only the kernel knows them. It doubles the pause after each futile attempt to send, up to two minutes, so
 * a long pause shows an equally long stall.
 */
export async function stalledPeers(stalledMs: number): Promise<StalledPeer[]> {
  const tables = ['tcp', 'tcp6'].map((name) => readFile(`/proc/self/net/${name}`, 'latin1').catch(() => ''));
  return [...(await Promise.all(tables)).join('').matchAll(waitingSocket)].flatMap((fields) => {
    const numberAt = (index: number): number => Number.parseInt(fields[index] as string, 16);
    if (numberAt(4) < queuedBytesMin || numberAt(5) * tickMs < stalledMs) return [];
    return { localPort: numberAt(1), host: hostOf(fields[2] as string), port: numberAt(3) };
  });
}

/** The kernel prints an address as little-endian words. */
function hostOf(words: string): string {
  const bytes = Buffer.from(words.replace(/^0{16}FFFF0000/, ''), 'hex').swap32();
  if (bytes.length === 4) return bytes.join('.');
  return new SocketAddress({ address: bytes.toString('hex').replace(/.{4}\B/g, '$&:'), family: 'ipv6' }).address;
}
