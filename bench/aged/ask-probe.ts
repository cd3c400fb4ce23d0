import { connect } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import type { Command, Reading } from './probe.ts';

/** The options of Node that load the probe. */
export const probeOptions = `--expose-gc --import=${import.meta.resolve('./probe.ts')}`;

/** Sends a command to the probe of the node that works in `directory`. */
export function askProbe(directory: string, command: Command, argument = ''): Promise<Reading> {
  const socket = connect(join(directory, 'probe.sock'));
  socket.write(JSON.stringify([command, argument]));
  return json(socket) as Promise<Reading>;
}
