import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { lastLine, type Output, run } from '../../harness/processes.ts';

/** The bridge to which the hosts are connected, and the address of the machine from which Ansible runs. */
export const bridge = 'hosts';
export const controlAddress = '10.73.0.1';

/**
 * $0 is the folder of the world, the arguments are its control groups. The first process of the namespaces lives as
 * long as the standard input is open. With it the kernel ends all processes, mounts and interfaces in them, so that
 * nothing is left behind, however the test ends.
 */
const keeper = `
  unshare --net --mount --pid --fork --mount-proc --kill-child sh -c 'echo started; read -r _' 2>&1
  for group in "$@"; do find "$group" -depth -type d -exec rmdir {} ';' 2>/dev/null; done
  rm -rf "$0"`;

/** Runs the arguments until the standard input is closed, then ends them in an orderly way. */
const untilClosed = '"$@" & process=$!; read -r _; kill "$process"; wait "$process"';

/** A process in the world that runs until `stop`. */
export interface Running {
  readonly process: ChildProcess;
  /** Ends it with SIGTERM. Resolves with its exit status. */
  stop(): Promise<number | null>;
}

/**
 * Namespaces of their own for processes, mounts and the network, in which the hosts run. No interface leads out of
 * them. Needs root.
 */
export class World {
  /** Visible inside and outside; removed at the end. */
  readonly folder: string;
  readonly #keeper: ChildProcess;
  readonly #controlGroups: readonly string[];
  /** The first process, as seen from outside. */
  #pid = '';

  private constructor() {
    this.folder = mkdtempSync(join(tmpdir(), 'naru-hosts-'));
    this.#controlGroups = hierarchies().map((hierarchy) => join(hierarchy, basename(this.folder)));
    // In a session of its own, so that neither Ctrl-C nor the end of this process prevents the clean-up.
    this.#keeper = spawn('sh', ['-c', keeper, this.folder, ...this.#controlGroups], { detached: true });
  }

  /** Throws with the reason if this machine does not allow it. */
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
    // `timeout` ends the program; a killed nsenter would leave it running.
    const limited = ['timeout', '--signal=KILL', String(Math.ceil(timeoutMs / 1000)), ...argv];
    const [program, ...rest] = this.#inside(cwd, limited);
    return run(program, rest, { env, timeoutMs: timeoutMs + 5_000 });
  }

  /** Like `run`; throws if the program fails. Returns what it printed. */
  async must(...argv: string[]): Promise<string> {
    const { status, stdout, stderr } = await this.run(argv);
    if (status !== 0) throw new Error(`${argv.join(' ')}: ${lastLine(stderr || stdout)}`);
    return stdout;
  }

  /** Starts a program that runs until `stop`, or until the end of this process. */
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

  /** Creates a control group in each hierarchy that systemd uses. Returns the files that take processes into them. */
  controlGroup(name: string): string[] {
    return this.#controlGroups.map((group) => {
      mkdirSync(join(group, name), { recursive: true });
      return join(group, name, 'cgroup.procs');
    });
  }

  /** Ends everything in the world and resolves when nothing of it is left. */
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
    // The names of the hosts' networks.
    await this.must('mkdir', '-p', '/run/netns');
    await this.must('mount', '-t', 'tmpfs', 'naru', '/run/netns');
  }

  #inside(cwd: string, argv: readonly string[]): [string, ...string[]] {
    const enter = ['--target', this.#pid, '--net', '--mount', '--pid'];
    return ['nsenter', ...enter, 'sh', '-c', 'cd "$0" && exec "$@"', cwd, ...argv];
  }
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
