import { rmSync } from 'node:fs';
import { basename } from 'node:path';
import { createInterface } from 'node:readline';
import { Program } from '../../tests/harness/processes.ts';
import { keepCompilerThreads, release } from './apache-cluster.ts';

/** A JVM with Kafka's clients that answers each line of words with a line of JSON. One question is open at a time. */
export class JavaProgram implements AsyncDisposable {
  readonly pid: number;
  readonly #name: string;
  readonly #classes: string;
  readonly #program: Program;
  readonly #answers: AsyncIterator<string>;

  static async launch(source: string): Promise<JavaProgram> {
    return new JavaProgram(basename(source, '.java'), await release.compile(source), await release.classPath());
  }

  private constructor(name: string, classes: string, jars: string) {
    this.#name = name;
    this.#classes = classes;
    this.#program = new Program('java', ['-Xms1G', '-Xmx2G', keepCompilerThreads, '-cp', `${classes}:${jars}`, name]);
    this.pid = this.#program.child.pid as number;
    this.#answers = createInterface({ input: this.#program.child.stdout })[Symbol.asyncIterator]();
  }

  async ask<Answer>(...words: (string | number)[]): Promise<Answer> {
    this.#program.child.stdin.write(`${words.join(' ')}\n`);
    const { value = this.#program.stderr } = await this.#answers.next();
    if (!value.startsWith('{')) throw new Error(`${this.#name}.java failed at '${words[0]}': ${value}`);
    return JSON.parse(value);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#program.kill();
    rmSync(this.#classes, { recursive: true, force: true });
  }
}
