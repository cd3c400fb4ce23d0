// Running this file records the results of Apache Kafka again, after a change to the cases. That needs Java and Maven.
import { readFileSync, writeFileSync } from 'node:fs';
import { brotliCompressSync, brotliDecompressSync } from 'node:zlib';
import { runOnKafka } from '../administration/clusters.ts';
import { type Outcomes, scenarioOf } from './observe.ts';

const file = new URL('kafka.json.br', import.meta.url);

export const recordedSeed = 1;

export function readRecording(): Outcomes {
  return JSON.parse(brotliDecompressSync(readFileSync(file)).toString());
}

if (import.meta.main)
  writeFileSync(file, brotliCompressSync(JSON.stringify(await runOnKafka(scenarioOf(recordedSeed)))));
