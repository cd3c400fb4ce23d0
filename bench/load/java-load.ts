import { createInterface } from 'node:readline';
import { Program } from '../../tests/harness/processes.ts';
import type { Load } from './measurements.ts';

/** Generates load with Kafka's Java client, in a JVM that runs `Load.java`. One call runs at a time. */
export class JavaLoad implements Load, AsyncDisposable {
  readonly #program: Program;
  readonly #answers: AsyncIterator<string>;

  constructor(classPath: string, bootstrapServers: string) {
    this.#program = new Program('java', ['-Xmx512M', '-cp', classPath, 'Load', bootstrapServers]);
    this.#answers = createInterface({ input: this.#program.child.stdout })[Symbol.asyncIterator]();
  }

  async produce(topic: string, records: number, recordBytes: number): Promise<void> {
    await this.#run('produce', topic, records, recordBytes);
  }

  /** Uses the client's default `batch.size` and `linger.ms`. */
  producePaced(topic: string, records: number, recordBytes: number, perSecond: number): Promise<number[]> {
    return this.#run('paced', topic, records, recordBytes, perSecond);
  }

  async consume(topic: string, records: number): Promise<void> {
    await this.#run('consume', topic, records);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#program.kill();
  }

  async #run(...words: (string | number)[]): Promise<number[]> {
    this.#program.child.stdin.write(`${words.join(' ')}\n`);
    const answer = await this.#answers.next();
    if (answer.done) throw new Error(`Load.java failed at '${words.join(' ')}': ${this.#program.stderr}`);
    return JSON.parse(answer.value);
  }
}
