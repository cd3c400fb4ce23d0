import { connect } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import type { NodeProcess } from '../node-process.ts';

/** The options of Node that load the probe. */
export const probeOptions = `--expose-gc --import=${join(import.meta.dirname, '../../../bench/aged/probe.ts')}`;

export async function askProbe({ directory }: NodeProcess, command: string): Promise<number> {
  const socket = connect(join(directory, 'probe.sock'));
  socket.write(JSON.stringify([command]));
  return ((await json(socket)) as { value: number }).value;
}
