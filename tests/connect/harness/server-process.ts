import { chmodSync, chownSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { allProcesses, killIfRunning } from '../../harness/guardian/process-table.ts';
import { keepLogs } from '../../harness/logs.ts';
import { lastLine, Program, run } from '../../harness/processes.ts';

export interface Launch {
  /** The program and its arguments. The program must stay in the foreground. */
  readonly command: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Polled until it returns true. An error counts as false. */
  isReady(program: Program): boolean | Promise<boolean>;
}

const nobody = 65_534;
const setpriv = ['/usr/bin/setpriv', '/bin/setpriv'].find((path) => existsSync(path));

/**
 * A server with a temporary working directory, which can be killed and started again with the same data. On Linux,
 * the kernel kills the server if the test process dies. The guardian would miss Redis, which overwrites its
 * environment with its title.
 */
export class ServerProcess implements AsyncDisposable {
  readonly name: string;
  /** The working directory, which contains `output.txt`. It is deleted when the object is disposed of. */
  readonly directory: string;
  readonly #prefix: string[] = setpriv === undefined ? [] : [setpriv, '--pdeathsig=KILL'];
  #launch: Launch | undefined;
  #program: Program | undefined;

  /** With `isUnprivileged`, a test that runs as root runs the server as the user `nobody`. */
  constructor(name: string, { isUnprivileged = false } = {}) {
    this.name = name;
    this.directory = mkdtempSync(join(tmpdir(), `naru-${name}-`));
    if (!isUnprivileged || process.getuid?.() !== 0) return;
    chownSync(this.directory, nobody, nobody);
    chmodSync(this.directory, 0o755);
    if (setpriv !== undefined) this.#prefix.push(`--reuid=${nobody}`, `--regid=${nobody}`, '--clear-groups');
  }

  get pid(): number | undefined {
    return this.#program?.child.pid;
  }

  get isRunning(): boolean {
    return this.#program?.isRunning ?? false;
  }

  /** What the server has written to standard output and standard error since it was last started. */
  get output(): string {
    return this.#program?.output ?? '';
  }

  /** Runs a command such as `initdb` as the server's user in its directory. Returns the standard output. */
  async run(command: readonly string[]): Promise<string> {
    const [program = '', ...argv] = [...this.#prefix, ...command];
    const { status, stdout, stderr } = await run(program, argv, { cwd: this.directory, timeoutMs: 300_000 });
    if (status !== 0) throw new Error(`${command[0]} failed: ${lastLine(stderr || stdout)}`);
    return stdout;
  }

  /** Starts the server and resolves when it is ready. Without an argument, the previous launch is repeated. */
  async start(launch = this.#launch): Promise<void> {
    if (launch === undefined) throw new Error(`${this.name} has no command`);
    if (this.isRunning) throw new Error(`${this.name} is already running`);
    this.#launch = launch;
    const [command = '', ...argv] = [...this.#prefix, ...launch.command];
    const logFile = join(this.directory, 'output.txt');
    const program = new Program(command, argv, { cwd: this.directory, env: launch.env, logFile });
    this.#program = program;
    const isReady = async (): Promise<boolean> => launch.isReady(program);
    await program.waitUntilReady(this.name, () => isReady().catch(() => false), 300_000);
  }

  /** Suspends or resumes the main process. */
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#program?.child.kill(signal);
  }

  /** Sends SIGKILL to the server and to all its descendants. */
  async kill(): Promise<void> {
    const pid = this.#program?.child.pid;
    if (pid === undefined || !this.isRunning) return;
    // A suspended server cannot start processes that the search would miss.
    this.signal('SIGSTOP');
    for (const descendant of descendantsOf(pid)) killIfRunning(descendant);
    await this.#program?.kill();
  }

  /** Sends SIGTERM and resolves with the exit status. */
  async stop(): Promise<number | null> {
    return (await this.#program?.stop('SIGTERM', 120_000)) ?? null;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    keepLogs(this.directory, undefined, 'output.txt');
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 3 });
  }
}

/** Whether a port of the loopback interface accepts connections. */
export function isListening(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1').once('error', () => resolve(false));
    socket.once('connect', () => {
      socket.destroy();
      resolve(true);
    });
  });
}

function descendantsOf(root: number): number[] {
  const children = Map.groupBy(allProcesses(), ({ parent }) => parent);
  const below = (parent: number): number[] => (children.get(parent) ?? []).flatMap(({ pid }) => [pid, ...below(pid)]);
  return below(root);
}
