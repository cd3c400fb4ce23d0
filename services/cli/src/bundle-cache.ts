// An import of a built-in module evaluates all its lazy exports, which would delay every command.
const fs = process.getBuiltinModule('node:fs');
const { join } = process.getBuiltinModule('node:path');

export interface BundleCache {
  readonly directory: string;
  /** A script that writes `main.js` and `inputs.json` into the folder that is its argument. */
  readonly builder: string;
}

/** The content of `inputs.json`: each file that the bundle depends on, with its stamp from before it was read. */
export type Inputs = Readonly<Record<string, string>>;

/** A command that is still loading needs its bundle, even if another command has built a newer one. */
const keptMs = 600_000;
const buildTimeoutMs = 60_000;

/** Changes whenever the file does. Unlike the modification time, the change time cannot be set back by a tool. */
export function stampOf(path: string): string {
  const stats = fs.statSync(path, { throwIfNoEntry: false });
  return stats === undefined ? 'missing' : `${stats.ino} ${stats.size} ${stats.ctimeMs}`;
}

/** Debuggers, coverage and preloaded modules work on the source files. `NARU_DEBUG` asks for their stack traces. */
export function needsSources(execArgv: readonly string[], environment: NodeJS.ProcessEnv): boolean {
  const options = [...execArgv, environment.NODE_OPTIONS ?? ''].join(' ');
  const hasTool = /(?:^|\s)(?:-r\b|--(?:import|require|inspect|(?:experimental-)?loader))/.test(options);
  return hasTool || environment.NARU_DEBUG !== undefined || Boolean(environment.NODE_V8_COVERAGE);
}

/**
 * Returns the entry of a bundle whose inputs have not changed, and builds one if necessary. Returns undefined if that
 * is impossible: the checkout is read-only, the disk is full, the bundler is missing or a source has an error.
 */
export function currentBundle(cache: BundleCache): string | undefined {
  try {
    return find(cache) ?? build(cache);
  } catch {
    return undefined;
  }
}

/** The name of a bundle starts with the time of its build, and only the newest can be current. */
function find({ directory, builder }: BundleCache): string | undefined {
  const names = fs.existsSync(directory) ? fs.readdirSync(directory).filter((name) => !name.endsWith('.part')) : [];
  const newest = names.sort().at(-1);
  if (newest === undefined) return undefined;
  try {
    const inputs: Inputs = JSON.parse(fs.readFileSync(join(directory, newest, 'inputs.json'), 'utf8'));
    // A cache that was copied from another checkout describes the files of that checkout.
    const isCurrent = builder in inputs && Object.entries(inputs).every(([path, stamp]) => stampOf(path) === stamp);
    return isCurrent ? join(directory, newest, 'main.js') : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Builds in another process, so that a node does not keep the bundler in memory. A bundle gets its name only when it is
 * complete and on disk, and never changes afterwards. Commands that start at the same time each build their own.
 */
function build({ directory, builder }: BundleCache): string {
  const { execFileSync } = process.getBuiltinModule('node:child_process');
  fs.mkdirSync(directory, { recursive: true });
  const earlier = fs.readdirSync(directory).sort();
  // The name must sort last even if the clock has been set back.
  const timeMs = Math.max(Date.now(), ...earlier.map((name) => timeOf(name) + 1));
  const folder = join(directory, `${timeMs}-${process.pid}`);
  const part = `${folder}.part`;
  fs.mkdirSync(part);
  try {
    execFileSync(process.execPath, [builder, part], { stdio: 'ignore', timeout: buildTimeoutMs });
    fs.renameSync(part, folder);
  } finally {
    fs.rmSync(part, { recursive: true, force: true });
  }
  const replacedLongAgo = earlier.filter((name) => timeOf(name) < timeMs - keptMs).slice(0, -1);
  for (const name of replacedLongAgo) fs.rmSync(join(directory, name), { recursive: true, force: true });
  // Node writes its cache on exit. Until then, each node of a cluster would load the type stripper for this file.
  process.getBuiltinModule('node:module').flushCompileCache();
  return join(folder, 'main.js');
}

function timeOf(name: string): number {
  return Number.parseInt(name, 10) || 0;
}
