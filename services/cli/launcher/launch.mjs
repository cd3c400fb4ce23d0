// Starts the commands that npm installs, without a shell. `bin/naru` does the same on hosts without Node in the PATH.
// This file is JavaScript, because it runs before a suitable version of Node has been chosen.
import { spawn } from 'node:child_process';
import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const isWindows = process.platform === 'win32';

/** @param {...string} command The words that precede the user's arguments. */
export async function launch(...command) {
  const { node, program } = locate();
  const argv = [program, ...command, ...process.argv.slice(2)];
  const { env } = process;
  const heap = heapVariables(env);
  Object.assign(env, heap);
  env.NODE_OPTIONS = `--max-semi-space-size=8 ${env.NODE_OPTIONS ?? ''}`.trim();
  // glibc otherwise keeps freed buffers, with which a small broker can lack the room for large requests.
  const isSmall = ['broker', 'server'].includes(argv[1]) && (process.constrainedMemory() || Infinity) < 2 ** 31;
  if (isSmall) env.MALLOC_MMAP_THRESHOLD_ ||= '131072';
  env.NODE_COMPILE_CACHE ||= compileCache();
  if (!isWindows) process.execve?.(node, [node, ...argv], env);
  // These limits apply only to a new process, and the stop commands find a node by its command line.
  if (node !== process.execPath || heap !== undefined || isSmall || ['broker', 'coordinator'].includes(argv[1])) {
    runChild(node, argv);
  } else {
    process.argv = [node, ...argv];
    await import(pathToFileURL(program).href);
  }
}

/** A checkout runs its sources on the Node that the project pins. A package runs its bundle on the current Node. */
function locate() {
  const source = join(root, 'services/cli/src/main.ts');
  if (existsSync(source)) {
    const node = join(root, 'node_modules/node/bin', isWindows ? 'node.exe' : 'node');
    if (!existsSync(node)) fail(`run 'npm install' in ${root} first`);
    return { node, program: source };
  }
  const program = join(root, 'dist/cli/main.js');
  if (!existsSync(program))
    fail("the package was not built; install it without --ignore-scripts, or from the file that 'npm pack' creates");
  if (Number.parseInt(process.versions.node, 10) < 20)
    fail(`Node 20 or later is needed, and this is ${process.version}`);
  return { node: process.execPath, program };
}

/**
 * Returns the variables that apply the last -Xmx of KAFKA_HEAP_OPTS, unless NODE_OPTIONS has a limit.
 * @param {NodeJS.ProcessEnv} environment
 */
function heapVariables({ KAFKA_HEAP_OPTS = '', NODE_OPTIONS = '' }) {
  const [, option, size, unit] = /.*(-Xmx([1-9]\d{0,14})([kKmMgG]?))(?![\dA-Za-z.])/s.exec(KAFKA_HEAP_OPTS) ?? [];
  if (option === undefined || /--max[-_]old[-_]space[-_]size/.test(NODE_OPTIONS)) return undefined;
  const bytes = Number(size) * 1024 ** ['', 'k', 'm', 'g'].indexOf(unit.toLowerCase());
  // Loading the program already needs a part of the lowest limit.
  const mebibytes = Math.max(128, Math.floor(bytes / 2 ** 20));
  return { NODE_OPTIONS: `${NODE_OPTIONS} --max-old-space-size=${mebibytes}`.trim(), NARU_HEAP_OPTION: option };
}

/** Compiled code is kept only in a folder of the user, where no other user can replace it. */
function compileCache() {
  const { CACHE_DIRECTORY = '', XDG_CACHE_HOME = '', HOME = '' } = process.env;
  const places = [[root, 'node_modules/.cache'], [CACHE_DIRECTORY], [XDG_CACHE_HOME], [HOME, '.cache']];
  const own = places.find(([folder]) => existsSync(folder) && statSync(folder).uid === process.geteuid?.());
  return own === undefined ? '' : join(...own, 'naru');
}

/**
 * Stands in for `execve`, which Node lacks before 22.15 and on Windows.
 * @param {string} node
 * @param {string[]} argv
 */
function runChild(node, argv) {
  const entry = fileURLToPath(new URL('child.mjs', import.meta.url));
  // In its own process group, the child receives Ctrl-C only once. On Windows, the console delivers it.
  const child = spawn(node, [entry, ...argv], { stdio: [0, 1, 2, 'ipc'], detached: !isWindows });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => isWindows || child.kill(signal));
  child.on('error', ({ message }) => fail(message));
  child.on('exit', (status, signal) => {
    if (signal !== null) process.removeAllListeners(signal).kill(process.pid, signal);
    process.exit(status ?? 1);
  });
}

/** @param {string} message */
function fail(message) {
  console.error(`naru: ${message}`);
  process.exit(1);
}
