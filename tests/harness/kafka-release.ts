import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { mavenClassPath, Unavailable } from './installed.ts';
import { isInstalled, type Output, type RunOptions, run } from './processes.ts';

/** In a short run, the optimizing compiler and a concurrent garbage collector cost more than they save. */
export const shortRunOptions: readonly string[] = ['-Xmx256m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'];

/** One release of Apache Kafka from Maven Central, with its clients, tools, Streams and log reader. */
export class KafkaRelease {
  readonly version: string;
  #classPath: Promise<string> | undefined;

  constructor(version: string) {
    this.version = version;
  }

  /** Main classes whose names have changed since 3.9. */
  get classNames(): { readonly consoleProducer: string; readonly brokerApiVersions: string; readonly dumpLog: string } {
    const isOld = this.version.startsWith('3.');
    return {
      consoleProducer: isOld ? 'kafka.tools.ConsoleProducer' : 'org.apache.kafka.tools.ConsoleProducer',
      brokerApiVersions: isOld
        ? 'kafka.admin.BrokerApiVersionsCommand'
        : 'org.apache.kafka.tools.BrokerApiVersionsCommand',
      dumpLog: isOld ? 'kafka.tools.DumpLogSegments' : 'org.apache.kafka.tools.DumpLogSegments',
    };
  }

  /** Runs a main class. Throws `Unavailable` if Java or the release is not available. */
  async java(
    mainClass: string,
    argv: readonly string[],
    options: RunOptions & { readonly classes?: string; readonly token?: string | undefined } = {},
  ): Promise<Output> {
    const { classes, token } = options;
    const jars = await this.classPath();
    const classPath = classes === undefined ? jars : `${classes}:${jars}`;
    const properties = Object.entries(allowing(token)).map(([name, value]) => `-D${name}=${value}`);
    const java = [...shortRunOptions, ...properties, '-cp', classPath, mainClass];
    const output = await run('java', [...java, ...argv], { timeoutMs: 90_000, ...options });
    // Remove SLF4J's messages about its choice of logger.
    return { ...output, stderr: output.stderr.replaceAll(/^SLF4J:.*\n/gm, '') };
  }

  /** Compiles Java source files against this release. Returns the directory of their classes. */
  async compile(...sources: readonly string[]): Promise<string> {
    if (!(await isInstalled('javac'))) throw new Unavailable('javac is not installed');
    const classes = await mkdtemp(join(tmpdir(), 'naru-conformance-classes-'));
    const argv = ['-J-XX:TieredStopAtLevel=1', '-nowarn', '-d', classes, '-cp', await this.classPath(), ...sources];
    const { status, stderr } = await run('javac', argv, { timeoutMs: 300_000 });
    if (status !== 0) throw new Error(`${sources[0]} does not compile with ${this.version}: ${stderr.slice(0, 500)}`);
    return classes;
  }

  classPath(): Promise<string> {
    this.#classPath ??= this.#install();
    return this.#classPath;
  }

  async #install(): Promise<string> {
    if ((await run('java', ['-version'])).status !== 0) throw new Unavailable('java is not installed');
    const own = ['kafka-tools', 'kafka_2.13', 'kafka-streams'].map(
      (part) => `org.apache.kafka:${part}:${this.version}`,
    );
    return mavenClassPath(`kafka-${this.version}`, [...own, 'org.slf4j:slf4j-nop:1.7.36']);
  }
}

/** Kafka's clients read tokens only from the locations that these system properties allow. */
export function allowing(token: string | undefined): Record<string, string> {
  if (token === undefined) return {};
  const allowed = 'org.apache.kafka.sasl.oauthbearer.allowed';
  return { [`${allowed}.urls`]: pathToFileURL(token).href, [`${allowed}.files`]: token };
}
