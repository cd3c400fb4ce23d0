import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { formatProperties } from '@naru/config';
import { Program } from './processes.ts';

export type NodeKind = 'broker' | 'coordinator';
export type Settings = Readonly<Record<string, string | number>>;

export interface NodeLaunch {
  /** The program and its arguments, without `--config`. */
  readonly command: readonly string[];
  readonly settings: Settings;
  readonly onSpawned?: (pid: number) => void;
}

/**
 * One broker or coordinator, for tests that control the settings, the release or the network of each node. Other tests
 * use `startLocalCluster`.
 */
export class NodeProcess {
  readonly name: string;
  /** The working directory, which contains the properties file and `output.txt`. */
  readonly directory: string;
  readonly #launch: NodeLaunch;
  #program: Program | undefined;

  constructor(parent: string, name: string, launch: NodeLaunch) {
    this.name = name;
    this.directory = join(parent, name);
    this.#launch = launch;
    mkdirSync(this.directory, { recursive: true });
  }

  get isUp(): boolean {
    return this.#program?.isRunning ?? false;
  }

  get pid(): number | undefined {
    return this.#program?.child.pid;
  }

  /** Why the node is down, as the end of a sentence that starts with its name. */
  get reason(): string {
    return this.#program?.exitReason ?? 'has not exited';
  }

  /** Starts the node and resolves when it is ready. `line` replaces the whole command line. */
  async start(line?: readonly string[], overrides: Settings = {}): Promise<void> {
    if (this.isUp) throw new Error(`${this.name} is already running`);
    const launch = this.#launch;
    const properties = writeProperties(join(this.directory, `${this.name}.properties`), {
      ...launch.settings,
      ...overrides,
    });
    const [command = '', ...argv] = line ?? [...launch.command, '--config', properties];
    const options = { cwd: this.directory, logFile: join(this.directory, 'output.txt') };
    const program = new Program(command, argv, options);
    this.#program = program;
    if (program.child.pid !== undefined) launch.onSpawned?.(program.child.pid);
    await program.waitUntilReady(this.name, () => /^ready/m.test(program.stdout), 60_000, 10);
  }

  /** Suspends or resumes the process. Has no effect if the node is down. */
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#program?.child.kill(signal);
  }

  async kill(): Promise<void> {
    await this.#program?.kill();
  }

  /** Sends SIGTERM, and SIGKILL after a timeout. Returns whether the shutdown was graceful. */
  async stop(): Promise<boolean> {
    return !this.isUp || (await this.#program?.stop()) === 0;
  }
}

/** Writes a properties file and returns its path. */
export function writeProperties(path: string, settings: Settings): string {
  writeFileSync(path, formatProperties(settings));
  return path;
}
