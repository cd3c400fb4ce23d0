// Records the responses of Apache Kafka after a change to the sequences. Needs Java and Maven.
import { runOnKafka } from './clusters.ts';
import { recordedIds, writeRecording } from './recording.ts';

writeRecording(await runOnKafka(recordedIds));
