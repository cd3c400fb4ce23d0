import { join } from 'node:path';
import { stringify } from 'node:querystring';
import { JavaProgram } from '../kafka/java-program.ts';
import type { System } from '../systems.ts';
import { type Load, recordBytes, type Sample, type Workload } from './workloads.ts';

/** The kernel chooses the sizes, because the defaults are too small for the packets of the loopback interface. */
const socketBuffers = { 'send.buffer.bytes': -1, 'receive.buffer.bytes': -1 };

/** Generates load with Kafka's Java client, in a JVM that runs `Load.java`. One call runs at a time. */
export class JavaLoad implements Load, AsyncDisposable {
  readonly pid: number;
  readonly #java: JavaProgram;

  static async launch(): Promise<JavaLoad> {
    return new JavaLoad(await JavaProgram.launch(join(import.meta.dirname, 'Load.java')));
  }

  private constructor(java: JavaProgram) {
    this.#java = java;
    this.pid = java.pid;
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
    await this.#java.ask('start', topic, sizes, stringify({ ...system.clientSettings, ...socketBuffers, ...settings }));
  }

  async sample(): Promise<Sample> {
    return this.#java.ask('sample');
  }

  async stop(): Promise<void> {
    await this.#java.ask('stop');
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#java[Symbol.asyncDispose]();
  }
}
