import { readFileSync } from 'node:fs';
import { readMarker } from '@naru/record';

const entryBytes = 34;

/** Prints the aborted transactions of a transaction index, as Kafka's tool does. The remaining bytes are a checksum. */
export function* dumpTransactionIndex(path: string): Generator<string> {
  const bytes = readFileSync(path);
  for (let at = 0; at + entryBytes <= bytes.length; at += entryBytes) {
    const [producerId, firstOffset, lastOffset, lastStableOffset] = [2, 10, 18, 26].map((field) =>
      bytes.readBigInt64BE(at + field),
    );
    const range = `firstOffset: ${firstOffset} lastOffset: ${lastOffset} lastStableOffset: ${lastStableOffset}`;
    yield `version: ${bytes.readInt16BE(at)} producerId: ${producerId} ${range}`;
  }
}

/** Returns the fields of a transaction marker, or an empty list for other control batches. */
export function markerText(batch: Uint8Array): readonly string[] {
  const marker = readMarker(batch);
  if (marker === undefined) return [];
  return [`endTxnMarker: ${marker.outcome.toUpperCase()} coordinatorEpoch: ${marker.coordinatorEpoch}`];
}
