import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mavenClassPath } from '../../harness/installed.ts';
import { run } from '../../harness/processes.ts';

const version = '4.3.0';
const timeoutMs = 1_800_000;

/** Compiles files of this folder against Kafka Streams. `use` receives a temporary directory, and can run a class. */
export async function withOracle<T>(
  files: readonly string[],
  use: (directory: string, java: (...argv: string[]) => Promise<void>) => Promise<T>,
): Promise<T> {
  const artifacts = [`org.apache.kafka:kafka-streams-test-utils:${version}`, 'org.slf4j:slf4j-nop:1.7.36'];
  const jars = await mavenClassPath(`streams-${version}`, artifacts);
  const directory = await mkdtemp(join(tmpdir(), 'naru-oracle-'));
  try {
    const classes = join(directory, 'classes');
    const sources = files.map((name) => join(import.meta.dirname, name));
    await succeed('javac', ['-J-XX:TieredStopAtLevel=1', '-nowarn', '-d', classes, '-cp', jars, ...sources]);
    // For a short run the optimising compiler costs more than it saves.
    const options = ['-Xmx400m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', `-Djava.io.tmpdir=${directory}`];
    return await use(directory, (...argv) => succeed('java', [...options, '-cp', `${classes}:${jars}`, ...argv]));
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

async function succeed(program: string, argv: readonly string[]): Promise<void> {
  const { status, stderr } = await run(program, argv, { timeoutMs });
  if (status !== 0) throw new Error(`${program} failed: ${stderr.slice(0, 2_000)}`);
}
