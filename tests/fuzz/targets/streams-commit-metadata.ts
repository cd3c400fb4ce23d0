import assert from 'node:assert';
import { decodeCommitMetadata, encodeCommitMetadata } from '../../../services/streams/src/tasks/commit-metadata.ts';
import type { FuzzTarget } from '../target.ts';

/** The metadata that a Streams application stores with its committed offsets. */
export const target: FuzzTarget = {
  seeds: [
    {},
    { processors: new Map(Object.entries({ revenue: 60_000, visits: -1 })) },
    { written: new Map([['t', 3]]) },
    { merged: new Map([['t', [{ end: 9, time: 5, offset: 3 }]]]) },
  ].map((fields) =>
    Buffer.from(encodeCommitMetadata({ partitionTime: 5, processors: new Map(), ...fields }), 'base64'),
  ),
  check: (input) => {
    const metadata = decodeCommitMetadata(Buffer.from(input).toString('base64'));
    // Metadata beyond 2,560 bytes omits this field, and invalid UTF-8 triples the size of a name.
    const omitted = 3 * input.length > 2_560 ? { written: undefined } : {};
    const again = decodeCommitMetadata(encodeCommitMetadata(metadata));
    assert.deepStrictEqual({ ...again, ...omitted }, { ...metadata, ...omitted });
    return metadata.partitionTime !== -1;
  },
};
