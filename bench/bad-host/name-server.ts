/** The DNS server of the private network. It runs as an `Agent`. */

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { serveRequests } from '../../tests/harness/faults/agent.ts';

type Request = { readonly id: number } & (
  | { readonly command: 'listen'; readonly address: string; readonly hosts: Readonly<Record<string, string>> }
  /** Responds with the number of queries that were lost since the previous call. */
  | { readonly command: 'lose'; readonly share: number }
);

const headerBytes = 12;
/** A pointer to the name in the question, type A, class IN, a TTL of 30 s, and the length of the address. */
const answerPrefix = [0xc0, headerBytes, 0, 1, 0, 1, 0, 0, 0, 30, 0, 4];
let loss = { share: 0, count: 0 };

/** Only the first label of a name identifies the host. */
function responseTo(query: Buffer, hosts: Readonly<Record<string, string>>): Buffer {
  const address = hosts[query.toString('latin1', headerBytes + 1, headerBytes + 1 + query.readUInt8(headerBytes))];
  const typeAt = query.indexOf(0, headerBytes) + 1;
  const hasAnswer = address !== undefined && query.readUInt16BE(typeAt) === 1;
  const flags = [0x85, address === undefined ? 0x83 : 0x80];
  const header = [...query.subarray(0, 2), ...flags, 0, 1, 0, Number(hasAnswer), 0, 0, 0, 0];
  const answer = hasAnswer ? [...answerPrefix, ...address.split('.').map(Number)] : [];
  return Buffer.from([...header, ...query.subarray(headerBytes, typeAt + 4), ...answer]);
}

serveRequests(async (request: Request) => {
  if (request.command === 'lose') {
    const { count } = loss;
    loss = { share: request.share, count: 0 };
    return count;
  }
  const socket = createSocket('udp4', (query, { port, address }) => {
    if (Math.random() < loss.share) loss.count++;
    else socket.send(responseTo(query, request.hosts), port, address, () => {});
  });
  await once(socket.bind(53, request.address), 'listening');
  return 0;
});
