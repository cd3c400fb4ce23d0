import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { removeWithRun } from '../../harness/guardian/run.ts';
import { isInstalled, lastLine, type Output, run } from '../../harness/processes.ts';

/** The bridge to which the hosts are connected, and the address of the machine from which Ansible runs. */
export const bridge = 'hosts';
export const controlAddress = '10.73.0.1';

/**
 * $0 is the folder of the world, and the arguments are its control groups. The init process of the namespaces runs as
 * long as standard input is open. When it exits, the kernel removes all processes, mounts and interfaces in the
 * namespaces.
 */
const keeper = `
  unshare --net --mount --pid --fork --mount-proc --kill-child sh -c 'echo started; read -r _' 2>&1
  for group in "$@"; do find "$group" -depth -type d -exec rmdir {} ';' 2>/dev/null; done
  rm -rf "$0"`;

/** Runs the arguments as a command until standard input is closed, and then stops the command gracefully. */
const untilClosed = '"$@" & process=$!; read -r _; kill "$process"; wait "$process"';

/** A process in the world that runs until `stop`. */
export interface Running {
  readonly process: ChildProcess;
  /** Sends SIGTERM and resolves with the exit status. */
  stop(): Promise<number | null>;
}

/**
 * Separate PID, mount and network namespaces in which the hosts run. No network interface leads out of them. Requires
 * root.
 */
export class World {
  /** A folder that is visible inside and outside the namespaces. It is removed when the world is closed. */
  readonly folder: string;
  readonly #keeper: ChildProcess;
  readonly #controlGroups: readonly string[];
  /** The pid of the init process, as seen from outside the namespaces. */
  #pid = '';

  private constructor() {
    this.folder = mkdtempSync(join(tmpdir(), 'naru-hosts-'));
    this.#controlGroups = hierarchies().map((hierarchy) => join(hierarchy, basename(this.folder)));
    for (const group of this.#controlGroups) removeWithRun(group);
    this.#keeper = spawn('sh', ['-c', keeper, this.folder, ...this.#controlGroups]);
  }

  /** Throws with the reason if this machine does not permit the namespaces. */
  static async open(): Promise<World> {
    const world = new World();
    try {
      await world.#started();
      await world.#connect();
      return world;
    } catch (error) {
      await world.close();
      throw error;
    }
  }

  /** Runs a program in the world. */
  run(argv: readonly string[], options: { cwd?: string; env?: Record<string, string>; timeoutMs?: number } = {}) {
    const { timeoutMs = 60_000, cwd = '/', env = {} } = options;
    // `timeout` kills the program itself. Killing nsenter would leave the program running.
    const limited = ['timeout', '--signal=KILL', String(Math.ceil(timeoutMs / 1000)), ...argv];
    const [program, ...rest] = this.#inside(cwd, limited);
    return run(program, rest, { env, timeoutMs: timeoutMs + 5_000 });
  }

  /** Like `run`, but throws if the program fails. Returns its standard output. */
  async must(...argv: string[]): Promise<string> {
    const { status, stdout, stderr } = await this.run(argv);
    if (status !== 0) throw new Error(`${argv.join(' ')}: ${lastLine(stderr || stdout)}`);
    return stdout;
  }

  /** Starts a program that runs until `stop` is called or this process exits. */
  start(argv: readonly string[], cwd = '/'): Running {
    const [program, ...rest] = this.#inside(cwd, ['sh', '-c', untilClosed, 'sh', ...argv]);
    const process = spawn(program, rest, { stdio: 'pipe' });
    const ended = new Promise<number | null>((resolve) => process.once('close', resolve));
    process.stdin.on('error', () => {});
    const stop = (): Promise<number | null> => {
      process.stdin.end();
      return ended;
    };
    return { process, stop };
  }

  /**
   * Creates a control group in each hierarchy that systemd uses. Returns the files through which processes join these
   * groups.
   */
  controlGroup(name: string): string[] {
    return this.#controlGroups.map((group) => {
      mkdirSync(join(group, name), { recursive: true });
      return join(group, name, 'cgroup.procs');
    });
  }

  /** Terminates everything in the world and resolves when the clean-up is complete. */
  async close(): Promise<void> {
    if (this.#keeper.exitCode !== null) return;
    const ended = new Promise((resolve) => this.#keeper.once('close', resolve));
    this.#keeper.stdin?.end();
    await ended;
  }

  async #started(): Promise<void> {
    const text = await new Promise<string>((resolve) => {
      this.#keeper.stdout?.once('data', (bytes: Buffer) => resolve(bytes.toString()));
      this.#keeper.once('error', (error) => resolve(error.message));
    });
    if (text.trim() !== 'started') throw new Error(lastLine(text));
    const unshare = await childOf(String(this.#keeper.pid));
    this.#pid = await childOf(unshare);
  }

  async #connect(): Promise<void> {
    await this.must('ip', 'link', 'set', 'lo', 'up');
    await this.must('ip', 'link', 'add', bridge, 'type', 'bridge');
    await this.must('ip', 'address', 'add', `${controlAddress}/24`, 'dev', bridge);
    await this.must('ip', 'link', 'set', bridge, 'up');
    // This directory holds the names of the hosts' network namespaces.
    await this.must('mkdir', '-p', '/run/netns');
    await this.must('mount', '-t', 'tmpfs', 'naru', '/run/netns');
  }

  #inside(cwd: string, argv: readonly string[]): [string, ...string[]] {
    const enter = ['--target', this.#pid, '--net', '--mount', '--pid'];
    return ['nsenter', ...enter, 'sh', '-c', 'cd "$0" && exec "$@"', cwd, ...argv];
  }
}

/** Throws with the reason if this machine cannot open a world, or lacks one of the `tools`. */
export async function checkMachine(tools: readonly string[]): Promise<void> {
  if (process.getuid?.() !== 0) throw new Error('only root may create namespaces and mounts');
  const missing: string[] = [];
  for (const tool of ['unshare', 'nsenter', 'pgrep', 'ip', ...tools])
    if (!(await isInstalled(tool))) missing.push(tool);
  if (missing.length > 0) throw new Error(`not installed: ${missing.join(', ')}`);
  await (await World.open()).close();
}

async function childOf(pid: string): Promise<string> {
  const { stdout }: Output = await run('pgrep', ['--parent', pid]);
  return lastLine(stdout);
}

/** The roots of the hierarchies of control groups in which systemd keeps its units. */
function hierarchies(): string[] {
  const root = '/sys/fs/cgroup';
  if (existsSync(join(root, 'cgroup.controllers'))) return [root];
  return ['unified', 'systemd'].map((name) => join(root, name)).filter((path) => existsSync(path));
}
