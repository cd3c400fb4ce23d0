/**
 * `npm run connect:golden` runs the inputs of the golden files through Apache Kafka's transforms, predicates and
 * converters, and writes the results into the files. `git diff` shows what has changed. Requires Java and Maven.
 */
import { join } from 'node:path';
import { mavenClassPath } from '../../harness/installed.ts';
import { run } from '../../harness/processes.ts';
import { dataFile, goldenFiles } from './golden-file.ts';

const version = '4.3.0';
const jars = await mavenClassPath(`connect-formats-${version}`, [
  `org.apache.kafka:connect-transforms:${version}`,
  `org.apache.kafka:connect-json:${version}`,
  'org.slf4j:slf4j-nop:1.7.36',
]);
const locale = ['-Duser.timezone=UTC', '-Duser.language=en', '-Duser.country=US'];
const options = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', ...locale, '-cp', jars];
const oracle = join(import.meta.dirname, 'Oracle.java');
const { status, stderr } = await run('java', [...options, oracle, dataFile, ...goldenFiles], { timeoutMs: 600_000 });
if (status !== 0) throw new Error(`java failed: ${stderr.slice(0, 2_000)}`);
