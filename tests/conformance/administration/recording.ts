import { readFileSync, writeFileSync } from 'node:fs';
import { brotliCompressSync, brotliDecompressSync } from 'node:zlib';
import { sequenceIds } from './sequences.ts';
import type { Transcripts } from './session.ts';

const file = new URL('kafka.json.br', import.meta.url);

/** The sequences whose transcripts of Apache Kafka are kept, so that a quick test needs no Java. */
export const recordedIds = sequenceIds(1, 12);

export function readRecording(): Transcripts {
  return JSON.parse(brotliDecompressSync(readFileSync(file)).toString());
}

export function writeRecording(transcripts: Transcripts): void {
  writeFileSync(file, brotliCompressSync(JSON.stringify(transcripts)));
}
