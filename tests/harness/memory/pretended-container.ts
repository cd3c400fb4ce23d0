// Preloaded into a broker. It provides the files of a control group of version 2, also on a host with version 1.
// The socket buffers are the real send queues of its connections, but no kernel enforces the limit.
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const read = fs.readFileSync;

function linkOf(descriptor: string): string {
  try {
    return fs.readlinkSync(`/proc/self/fd/${descriptor}`);
  } catch {
    // It was closed after the listing.
    return '';
  }
}

function queuedBytes(): number {
  const own = new Set(fs.readdirSync('/proc/self/fd').map(linkOf));
  const rows = read('/proc/self/net/tcp', 'latin1').split('\n');
  const sockets = rows.map((row) => row.trim().split(/ +/)).filter((fields) => own.has(`socket:[${fields[9]}]`));
  return sockets.reduce((sum, fields) => sum + Number.parseInt(fields[4] as string, 16), 0);
}

const files: Record<string, () => string> = {
  '/proc/self/cgroup': () => '0::/broker\n',
  '/sys/fs/cgroup/broker/memory.max': () => `${320 * 1_048_576}\n`,
  '/sys/fs/cgroup/broker/memory.stat': () => `sock ${queuedBytes()}\n`,
};

fs.readFileSync = ((path: string, options: never) => files[path]?.() ?? read(path, options)) as typeof read;
syncBuiltinESMExports();
// A node runs its sources if it sees a preloaded module, and they need more memory than the bundle.
process.env.NODE_OPTIONS = process.env.NODE_OPTIONS?.replace(/--import=\S+/, '');
