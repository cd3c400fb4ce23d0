import assert from 'node:assert';
import type { Command } from '../../../services/coordinator/src/tree/command.ts';
import { encodeCommand } from '../../../services/coordinator/src/tree/command-codec.ts';
import { sessionIdOf } from '../../../services/coordinator/src/tree/session-state.ts';
import { SnapshotError } from '../../../services/coordinator/src/tree/snapshot.ts';
import { TreeMachine } from '../../../services/coordinator/src/tree/tree-machine.ts';
import { decoded, type FuzzTarget } from '../target.ts';

const data = Buffer.from('data');
const session = sessionIdOf(1);
const indexMax = Number.MAX_SAFE_INTEGER;

const commands: readonly Command[] = [
  { kind: 'create-session', timeMs: 1, password: data, timeoutMs: 9_000 },
  {
    kind: 'write',
    timeMs: 2,
    session,
    steps: [
      { kind: 'create', path: '/a', data, ephemeral: false, sequential: false },
      { kind: 'create', path: '/a/b', data, ephemeral: true, sequential: true },
    ],
  },
];

/** A snapshot of the coordinators' whole tree. */
export const target: FuzzTarget = {
  seeds: [written()],
  check: (input) => {
    const machine = decoded(() => restored(input), SnapshotError);
    if (machine === undefined) return false;
    assert.strictEqual(restored(contentOf(machine)).stateHash(), machine.stateHash());
    return true;
  },
};

function written(): Buffer {
  const machine = new TreeMachine();
  commands.forEach((command, at) => {
    machine.apply({ index: at + 1, term: 1, data: encodeCommand(command) });
  });
  return contentOf(machine);
}

function contentOf(machine: TreeMachine): Buffer {
  const snapshot = machine.snapshot();
  const bytes = Buffer.concat([...snapshot]);
  snapshot.release();
  return bytes;
}

function restored(bytes: Uint8Array): TreeMachine {
  const machine = new TreeMachine();
  machine.restore(bytes, indexMax);
  return machine;
}
