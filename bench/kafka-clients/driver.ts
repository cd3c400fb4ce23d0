import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { mavenClassPath, npmPackages, pythonPackages } from '../../tests/harness/installed.ts';
import { shortRunOptions } from '../../tests/harness/kafka-release.ts';
import { Program } from '../../tests/harness/processes.ts';
import { release } from '../kafka/apache-cluster.ts';
import { type Library, settingsOf } from './recipe.ts';

export type Commands = Readonly<Record<Library, readonly string[]>>;

export interface DriverOptions {
  readonly library: Library;
  readonly variant: 'Recipe' | 'Defaults';
  readonly commands: Commands;
  readonly bootstrapServers: string;
  /** The name of both the topic and the group. */
  readonly name: string;
  readonly directory: string;
}

interface Timing {
  readonly sent: number;
  acknowledged?: number;
  read?: number;
}

export const partitions = 6;

export async function installDrivers(): Promise<Commands> {
  const pathOf = (file: string): string => join(import.meta.dirname, 'drivers', file);
  // Only its log shows the requests that Java's client has repeated.
  const logger = await mavenClassPath('slf4j-simple', ['org.slf4j:slf4j-simple:1.7.36']);
  const classPath = [await release.compile(pathOf('Numbers.java')), logger, await release.classPath()];
  return {
    Java: ['java', ...shortRunOptions, '-cp', classPath.join(':'), 'Numbers'],
    librdkafka: [await pythonPackages('confluent', ['confluent-kafka']), pathOf('librdkafka.py')],
    KafkaJS: [process.execPath, pathOf('kafkajs.mjs'), await npmPackages('kafkajs', ['kafkajs', 'kafkajs-snappy'])],
  };
}

/**
 * A process with one client library. Its arguments are the servers, the name, and the settings of the producer and of
 * the consumers. It reads the commands `send PARTITION N` and `join`, which adds a member to the group. It prints
 * `version V`, `acknowledged N`, `read N` and `error TEXT`, and exits at the end of its input.
 */
export class Driver implements AsyncDisposable {
  readonly options: DriverOptions;
  readonly title: string;
  /** The index is the number in the record. */
  readonly records: Timing[] = [];
  readonly errors: string[] = [];
  /** Java's driver does not print it. */
  version = release.version;
  repeatedReads = 0;
  readonly #program: Program;

  constructor(options: DriverOptions) {
    const { library, variant, commands, bootstrapServers, name, directory } = options;
    this.options = options;
    this.title = `${library} with the ${variant.toLowerCase()}`;
    const settings = ['producer', 'consumer'].map((role) =>
      variant === 'Recipe' ? settingsOf(`${library} ${role}`) : '',
    );
    const argv = [...commands[library], bootstrapServers, name, ...settings];
    // Linux can divide the cores among sessions first, and the load must not take the share of this client.
    this.#program = new Program('setsid', argv, { logFile: join(directory, `${library}-${variant}-${name}.txt`) });
    createInterface({ input: this.#program.child.stdout }).on('line', (line) => this.#learn(line));
  }

  /** The timeouts in the library's log, which the application does not see if a retry succeeds. */
  get timeouts(): string[] {
    return this.#program.stderr.split('\n').filter((line) => /timed out|due to .*timeout/i.test(line));
  }

  join(): void {
    this.#program.child.stdin.write('join\n');
  }

  send(): void {
    const number = this.records.push({ sent: performance.now() }) - 1;
    this.#program.child.stdin.write(`send ${number % partitions} ${number}\n`);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#program.kill();
  }

  #learn(line: string): void {
    const [word, value = ''] = line.split(' ');
    if (word === 'version') this.version = value;
    if (word === 'error') this.errors.push(line);
    if (word !== 'acknowledged' && word !== 'read') return;
    const record = this.records[Number(value)] as Timing;
    if (word === 'read' && record.read !== undefined) this.repeatedReads++;
    record[word] ??= performance.now();
  }
}
