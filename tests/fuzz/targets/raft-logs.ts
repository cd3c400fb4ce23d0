import { type Entry, encodeConfiguration } from '@naru/raft';
import type { Store, StoreOperation } from '@naru/runtime';
import { QuorumError } from '../../../services/coordinator/src/quorum/errors.ts';
import { RaftStorage } from '../../../services/coordinator/src/quorum/raft-storage.ts';
import { seal, unseal } from '../../../services/coordinator/src/quorum/value-checksum.ts';
import type { FuzzTarget } from '../target.ts';

const headBytes = 3;
const configuration = encodeConfiguration({ voters: [1, 2, 3], outgoing: [], learners: [] });
const entries: readonly Entry[] = [
  { index: 1, term: 1, kind: 'configuration', data: configuration },
  { index: 2, term: 1, kind: 'noop', data: Buffer.alloc(0) },
  { index: 3, term: 2, kind: 'command', data: Buffer.from('data') },
];

/** The stored log of a coordinator: for each value the index of its entry (0: the state), its length, its bytes. */
export const target: FuzzTarget = {
  isLocal: true,
  seeds: [await written()],
  check: async (input) => {
    try {
      const { recovered } = await RaftStorage.open(storeWith(valuesIn(input)), undefined);
      return recovered.entries.length > 0;
    } catch (error) {
      if (error instanceof QuorumError && error.code === 'corrupt') return false;
      throw error;
    }
  },
};

function valuesIn(input: Buffer): ReadonlyMap<string, Uint8Array> {
  const values = new Map<string, Uint8Array>();
  for (let at = 0; at + headBytes <= input.length; ) {
    const index = input.readUInt8(at);
    const end = at + headBytes + input.readUInt16BE(at + 1);
    values.set(index === 0 ? 'state' : keyOf(index), seal([input.subarray(at + headBytes, end)]));
    at = end;
  }
  return new Map([...values].sort(([a], [b]) => (a < b ? -1 : 1)));
}

async function written(): Promise<Buffer> {
  const operations: StoreOperation[] = [];
  const { storage } = await RaftStorage.open(storeWith(new Map(), operations), undefined);
  await storage.write(entries, { term: 2, vote: 1, commit: 3 });
  return Buffer.concat(
    operations.map((operation) => {
      const value = operation.kind === 'put' ? (unseal(operation.value) ?? Buffer.alloc(0)) : Buffer.alloc(0);
      const head = Buffer.alloc(headBytes);
      head.writeUInt8(operation.key === 'state' ? 0 : Number(operation.key.slice('log/'.length)));
      head.writeUInt16BE(value.length, 1);
      return Buffer.concat([head, value]);
    }),
  );
}

function keyOf(index: number): string {
  return `log/${String(index).padStart(16, '0')}`;
}

function storeWith(values: ReadonlyMap<string, Uint8Array>, operations: StoreOperation[] = []): Store {
  return {
    get: async (key) => values.get(key),
    batch: async (batch) => void operations.push(...batch),
    close: async () => {},
    async *entries() {
      for (const entry of values) if (entry[0] !== 'state') yield entry;
    },
  };
}
