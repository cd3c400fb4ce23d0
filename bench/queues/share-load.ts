import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Program } from '../../tests/harness/processes.ts';
import { keepCompilerThreads, release } from '../kafka/apache-cluster.ts';
import type { System } from '../systems.ts';
import { Meter, type Reading } from './meter.ts';

/** Kafka's ShareConsumerPerformance, in a JVM that runs `ShareLoad.java`. One call runs at a time. */
export class ShareLoad implements AsyncDisposable {
  readonly #classes: string;
  readonly #program: Program;
  readonly #answers: AsyncIterator<string>;

  static async launch(): Promise<ShareLoad> {
    return new ShareLoad(await release.compile(join(import.meta.dirname, 'ShareLoad.java')), await release.classPath());
  }

  private constructor(classes: string, jars: string) {
    this.#classes = classes;
    this.#program = new Program('java', [
      '-Xms1G',
      '-Xmx1G',
      keepCompilerThreads,
      '-cp',
      `${classes}:${jars}`,
      'ShareLoad',
    ]);
    this.#answers = createInterface({ input: this.#program.child.stdout })[Symbol.asyncIterator]();
  }

  async consume({ bootstrapServers, pids }: System, records: number, flags: string): Promise<Reading> {
    const meter = new Meter(pids, this.#program.child.pid);
    this.#program.child.stdin.write(`${records} --bootstrap-server ${bootstrapServers} --timeout 180000 ${flags}\n`);
    const first = await this.#countAt('first');
    meter.start();
    const reading = meter.read((await this.#countAt('last')) - first);
    await this.#countAt('end');
    return reading;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#program.kill();
    rmSync(this.#classes, { recursive: true, force: true });
  }

  async #countAt(step: string): Promise<number> {
    const [word, count] = String((await this.#answers.next()).value).split(' ');
    if (word !== step) throw new Error(`ShareConsumerPerformance failed: ${this.#program.stderr.slice(-2_000)}`);
    return Number(count);
  }
}
