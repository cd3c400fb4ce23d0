// Records the responses of Apache Kafka after a change to the sequences. Needs Java and Maven.
import { runOnKafka } from './clusters.ts';
import { recordedIds, writeRecording } from './recording.ts';
import { onOneBroker } from './sequences.ts';

writeRecording(await runOnKafka(onOneBroker(recordedIds)));
