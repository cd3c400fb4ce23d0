import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Connect, openCaller } from '../load/awaited-load.ts';
import { kinds, messageOf, numberIn } from './single-floor-messages.ts';

export interface SingleFloor extends AsyncDisposable {
  readonly pids: readonly number[];
  readonly ports: readonly number[];
}

/**
 * The least that one awaited record costs in Node on this machine. Three processes each lead a third of the partitions,
 * and make Naru's writes and syncs. There is no protocol, no index and no handling of failures.
 */
export async function startSingleFloor(): Promise<SingleFloor> {
  await using stack = new AsyncDisposableStack();
  const { path } = stack.use(mkdtempDisposableSync(join(tmpdir(), 'naru-floor-')));
  const [pids, ports]: [number[], number[]] = [[], []];
  for (let id = 0; id < 3; id++) {
    const node = fork(join(import.meta.dirname, 'single-floor-node.ts'), [join(path, `${id}`), ...ports.map(String)]);
    const exited = once(node, 'exit');
    stack.defer(async () => void (node.kill() && (await exited)));
    const [port] = await Promise.race([once(node, 'message'), exited]);
    if (node.exitCode !== null) throw new Error('a node of the floor has exited');
    pids.push(node.pid as number);
    ports.push(port);
  }
  const running = stack.move();
  return { pids, ports, [Symbol.asyncDispose]: () => running.disposeAsync() };
}

export const floorWriters: Connect<SingleFloor> = ({ ports }, _topic, partitions) =>
  Array.fromAsync(partitions, async (partition) => {
    const { socket, call } = await openCaller('127.0.0.1', ports[partition % ports.length] as number, numberIn);
    const record = messageOf(kinds.write, partition);
    return { write: () => call(record), close: () => socket.destroy() };
  });
