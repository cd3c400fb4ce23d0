import { type AddressInfo, createServer } from 'node:net';

/** The operating system may offer a port again before the server that it was meant for listens on it. */
const allocated = new Set<number>();

/** Returns a free port of the loopback interface. No port is returned twice. */
export async function freePort(): Promise<number> {
  const port = await probe(0, '127.0.0.1');
  if (port === undefined) throw new Error('cannot listen on the loopback interface');
  if (allocated.has(port)) return freePort();
  allocated.add(port);
  return port;
}

/** Returns a value for `--port-offset` at which all ports of a local cluster of this size are free. */
export async function freePortOffset(brokers: number, coordinators: number): Promise<number> {
  const ports = [
    ...Array.from({ length: coordinators }, (_, i) => [2181, 2888, 9405].map((base) => base + 10 * i)),
    ...Array.from({ length: brokers }, (_, i) => [9092, 9093, 9404].map((base) => base + 10 * i)),
    // The schema registry and Connect.
    [8081, 8083],
  ].flat();
  for (let attempt = 0; attempt < 50; attempt++) {
    // The ports stay below the range that is used for outgoing connections, which starts at 32768 on Linux.
    const offset = 1_000 + 100 * Math.floor(Math.random() * 200);
    const probed = await Promise.all(ports.map((port) => isFreeOnLocalhost(port + offset)));
    if (!probed.includes(false)) return offset;
  }
  throw new Error('no free range of ports found in 50 attempts');
}

/** The name may resolve to ::1 first, and a node then listens on both addresses. */
async function isFreeOnLocalhost(port: number): Promise<boolean> {
  return (await probe(port, '127.0.0.1')) !== undefined && (await probe(port, 'localhost')) !== undefined;
}

/** Listens on a port and releases it. Returns the port, or undefined if it is in use. */
function probe(port: number, host: string): Promise<number | undefined> {
  return new Promise((resolve) => {
    const server = createServer().once('error', () => resolve(undefined));
    server.listen(port, host, () => {
      const bound = (server.address() as AddressInfo).port;
      server.close(() => resolve(bound));
    });
  });
}
