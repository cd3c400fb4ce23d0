import { type BatchHeader, batchHeaderBytes, RecordError, readBatchHeader } from '@naru/record';
import type { DiskFile } from '@naru/runtime';

/** Reads the batch header at `position`; undefined when there is no valid one. */
export async function headerAt(file: DiskFile, position: number): Promise<BatchHeader | undefined> {
  return headerIn(await file.read(position, batchHeaderBytes));
}

export function headerIn(bytes: Uint8Array): BatchHeader | undefined {
  if (bytes.length < batchHeaderBytes) return undefined;
  try {
    return readBatchHeader(bytes);
  } catch (error) {
    if (error instanceof RecordError) return undefined;
    throw error;
  }
}
