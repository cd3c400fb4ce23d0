import { createInterface } from 'node:readline';
import type { CoordinatorSession, Stat } from '@naru/coordinator-client';
import { withCoordinators } from '../broker-discovery.ts';
import { type Command, CommandError } from '../command.ts';
import { parseFlags, UsageError } from '../flags.ts';

const flags = {
  'zk-tls-config-file': {
    kind: 'value',
    value: 'file',
    doc: 'Properties file with the certificate for coordinators that use TLS',
  },
} as const;

const commandsText = 'ls [-R] [-s] PATH, get [-s] PATH, stat PATH, help, quit';

export const command: Command<typeof flags> = {
  name: 'zookeeper-shell',
  summary: `Reads the coordinators' tree of metadata. Without a command, it reads commands from standard input: ${commandsText}.`,
  usage: 'zookeeper-shell.sh <host:port> [-zk-tls-config-file <file>] [ls|get|stat PATH]',
  flags,
  run: async (argv) => {
    // The options of the shell's command follow the address and the flags of the tool.
    const start = argv.findIndex((word, i) => i > 0 && /^[a-zA-Z]+$/.test(word) && !argv[i - 1]?.startsWith('-'));
    const { values, positional } = parseFlags(flags, start < 0 ? argv : argv.slice(0, start), 2);
    const [connect, quoted] = positional;
    if (connect === undefined) throw new UsageError('the address of a coordinator is missing, such as localhost:2181');
    const line = quoted ?? (start < 0 ? undefined : argv.slice(start).join(' '));
    return withCoordinators(connect, values['zk-tls-config-file'], async (session) => {
      if (line === undefined) return runInput(session);
      await runLine(session, line);
      return 0;
    });
  },
};

/** Continues after a failed command. The status is 1 if any command has failed. */
async function runInput(session: CoordinatorSession): Promise<number> {
  const lines = createInterface({ input: process.stdin, ...(process.stdin.isTTY && { output: process.stderr }) });
  let status = 0;
  if (process.stdin.isTTY) lines.prompt();
  for await (const line of lines) {
    if (/^\s*(quit|exit|close)\s*$/.test(line)) break;
    await runLine(session, line).catch((error: Error) => {
      process.stderr.write(`${error.message}\n`);
      status = 1;
    });
    if (process.stdin.isTTY) lines.prompt();
  }
  lines.close();
  return status;
}

const optionsOf: ReadonlyMap<string, readonly string[]> = new Map([
  ['ls', ['-R', '-s']],
  ['get', ['-s']],
  ['stat', []],
]);

async function runLine(session: CoordinatorSession, line: string): Promise<void> {
  // `ls2` is the former name of `ls -s`.
  const [name = '', ...words] = line.trim().replace(/^ls2 /, 'ls -s ').split(/\s+/);
  if (name === '') return;
  if (name === 'help') return print(commandsText);
  if (/^(create|set|delete|deleteall|rmr|setAcl)$/.test(name)) {
    throw new CommandError(
      `${name} is not available, because the shell only reads; change topics, settings and ACLs with kafka-topics.sh, kafka-configs.sh and kafka-acls.sh`,
    );
  }
  const [typed, ...others] = words.filter((word) => !optionsOf.get(name)?.includes(word));
  if (!optionsOf.has(name) || typed === undefined || others.length > 0) {
    throw new CommandError(`cannot run '${line.trim()}'; the commands are ${commandsText}`);
  }
  const path = typed.replace(/^(["'])(.*)\1$/, '$2').replace(/(?<=.)\/$/, '');
  if (!path.startsWith('/')) throw new CommandError(`Path must start with / character: ${path}`);
  const znode = await session.getData(path);
  if (znode === undefined) throw new CommandError(`Node does not exist: ${path}`);
  if (name === 'get') print(znode.data.length === 0 ? 'null' : Buffer.from(znode.data).toString());
  if (name === 'ls' && words.includes('-R')) await printSubtree(session, path);
  else if (name === 'ls') print(`[${(await childrenOf(session, path)).join(', ')}]`);
  if (name === 'stat' || words.includes('-s')) printStat(znode.stat);
}

async function childrenOf(session: CoordinatorSession, path: string): Promise<string[]> {
  return ((await session.getChildren(path)) ?? []).toSorted();
}

async function printSubtree(session: CoordinatorSession, path: string): Promise<void> {
  print(path);
  for (const child of await childrenOf(session, path))
    await printSubtree(session, `${path.replace(/\/$/, '')}/${child}`);
}

function printStat(stat: Stat): void {
  const hex = (zxid: number): string => `0x${zxid.toString(16)}`;
  const fields = {
    cZxid: hex(stat.czxid),
    ctime: new Date(stat.ctimeMs).toISOString(),
    mZxid: hex(stat.mzxid),
    mtime: new Date(stat.mtimeMs).toISOString(),
    pZxid: hex(stat.pzxid),
    cversion: stat.cversion,
    dataVersion: stat.version,
    aclVersion: 0,
    ephemeralOwner: stat.ephemeralOwner || '0x0',
    dataLength: stat.dataLength,
    numChildren: stat.numChildren,
  };
  for (const [name, value] of Object.entries(fields)) print(`${name} = ${value}`);
}

/** Clients choose names and values in the tree, so control characters must not reach the terminal. */
function print(line: string): void {
  const visible = line.replace(/\p{Cc}/gu, (control) => `\\x${control.charCodeAt(0).toString(16).padStart(2, '0')}`);
  process.stdout.write(`${visible}\n`);
}
