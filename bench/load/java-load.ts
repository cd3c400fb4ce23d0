import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'node:querystring';
import { createInterface } from 'node:readline';
import { Program } from '../../tests/harness/processes.ts';
import { keepCompilerThreads, release } from '../kafka/apache-cluster.ts';
import type { System } from '../systems.ts';
import { type Load, recordBytes, type Sample, type Workload } from './workloads.ts';

/** The kernel chooses the sizes, because the defaults are too small for the packets of the loopback interface. */
const socketBuffers = { 'send.buffer.bytes': -1, 'receive.buffer.bytes': -1 };

/** Generates load with Kafka's Java client, in a JVM that runs `Load.java`. One call runs at a time. */
export class JavaLoad implements Load, AsyncDisposable {
  readonly pid: number;
  readonly #classes: string;
  readonly #program: Program;
  readonly #answers: AsyncIterator<string>;

  static async launch(): Promise<JavaLoad> {
    return new JavaLoad(await release.compile(join(import.meta.dirname, 'Load.java')), await release.classPath());
  }

  private constructor(classes: string, jars: string) {
    this.#classes = classes;
    this.#program = new Program('java', ['-Xms1G', '-Xmx2G', keepCompilerThreads, '-cp', `${classes}:${jars}`, 'Load']);
    this.pid = this.#program.child.pid as number;
    this.#answers = createInterface({ input: this.#program.child.stdout })[Symbol.asyncIterator]();
  }

  async start(system: Pick<System, 'clientSettings'>, topic: string, workload: Workload): Promise<void> {
    const { partitions, producers, rate, backlog, consumers, groups, jsonBytes, commitMs, lagMs, settings } = workload;
    const sizes = stringify({
      partitions,
      producers,
      rate,
      backlog,
      consumers,
      groups,
      jsonBytes,
      commitMs,
      lagMs,
      recordBytes,
    });
    await this.#run('start', topic, sizes, stringify({ ...system.clientSettings, ...socketBuffers, ...settings }));
  }

  async sample(): Promise<Sample> {
    return JSON.parse(await this.#run('sample'));
  }

  async stop(): Promise<void> {
    await this.#run('stop');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#program.kill();
    rmSync(this.#classes, { recursive: true, force: true });
  }

  async #run(...words: string[]): Promise<string> {
    this.#program.child.stdin.write(`${words.join(' ')}\n`);
    const { value = this.#program.stderr } = await this.#answers.next();
    if (!value.startsWith('{')) throw new Error(`Load.java failed at '${words[0]}': ${value}`);
    return value;
  }
}
