import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseDuration } from '@naru/runtime/units';
import { bootstrapFlags } from '../bootstrap.ts';
import { writeAtomically } from '../certificates/pem-file.ts';
import { type Baseline, isEmpty, parseBaseline, recordBaseline } from '../check/baseline.ts';
import { compare, consentFlags, directoriesToGiveUp } from '../check/comparison.ts';
import type { Probe } from '../check/observation.ts';
import { type Command, CommandError } from '../command.ts';
import { readPropertiesFile } from '../connection.ts';
import { type FlagValues, parseFlags, rejectFlags, remark, UsageError } from '../flags.ts';
import { readTextFile } from '../text-file.ts';
import { waitWhile } from '../waiting.ts';

const flags = {
  'bootstrap-server': { ...bootstrapFlags['bootstrap-server'], doc: 'Brokers to connect to first', required: true },
  'command-config': bootstrapFlags['command-config'],
  node: { kind: 'value', value: 'name', doc: 'The node that restarts on this host, such as broker-1 or coordinator-2' },
  config: { kind: 'value', value: 'file', doc: "The coordinator's properties file, which names its directory" },
  timeout: { kind: 'value', value: 'duration', doc: 'compare: how long to wait for the partitions (default: 10m)' },
  ...consentFlags,
} as const;

type Values = FlagValues<typeof flags>;

const actions = ['record', 'compare'] as const;
const toolMsMax = 60_000;

export const command: Command<typeof flags> = {
  name: 'check',
  summary: 'Fails if a change has made a cluster worse. See docs/operations/change-check.md.',
  usage: `naru check ACTION FILE --bootstrap-server <host:port> [--node <name>]

  record    Stores what works in FILE. With --node, keeps the FILE of an earlier run that has not passed
  compare   Waits until that works again, and deletes FILE`,
  flags,
  actions,
  run: async (argv) => {
    const { values, positional } = parseFlags(flags, argv, 2);
    const [action, file] = positional;
    if (!actions.some((name) => name === action) || !file)
      throw new UsageError("specify 'record FILE' or 'compare FILE'");
    rejectFlags(values, action === 'record' ? ['give-up', 'timeout'] : ['accept-damage'], `to 'naru check ${action}'`);
    const { node, timeout = '10m' } = values;
    if (node !== undefined && !/^(broker|coordinator)-\d+$/.test(node))
      throw new UsageError(`--node must be a name such as broker-1 or coordinator-2, not '${node}'`);
    if (values.config !== undefined && !node?.startsWith('coordinator'))
      throw new UsageError('--config needs a --node that is a coordinator');
    const timeoutMs = parseDuration(timeout);
    if (timeoutMs === undefined)
      throw new UsageError(`--timeout must be a duration such as 90s, 10m or 2h, not '${timeout}'`);
    const givenUp = directoriesToGiveUp(values['give-up']);
    const stored = readBaseline(file, values, action === 'record');
    const probe = localProbe(values);
    if (action === 'compare') {
      if (stored === undefined && node !== undefined)
        remark(`WARNING: ${node} is not checked, because there is no ${file}`);
      else await waitWhile(timeoutMs, () => compare(probe, stored ?? {}, givenUp));
      rmSync(file, { force: true });
      return 0;
    }
    const baseline = stored ?? (await recordBaseline(probe, node));
    mkdirSync(dirname(file), { recursive: true });
    if (isEmpty(baseline)) rmSync(file, { force: true });
    else writeAtomically(file, JSON.stringify(baseline));
    return 0;
  },
};

function readBaseline(
  file: string,
  { node, 'accept-damage': accepts }: Values,
  isNewRun: boolean,
): Baseline | undefined {
  if (!existsSync(file)) return undefined;
  const stored = parseBaseline(readTextFile(file));
  if (stored === undefined) throw new CommandError(`${file} is not a file of 'naru check'; name another, or delete it`);
  if (stored.node !== node)
    throw new CommandError(`${file} was recorded ${stored.node ? `with --node ${stored.node}` : 'without --node'}`);
  if (!isNewRun) return stored;
  return accepts || node === undefined ? undefined : { ...stored, isResumed: true };
}

function localProbe(values: Values): Probe {
  const connection = (['bootstrap-server', 'command-config'] as const).flatMap((name) =>
    values[name] === undefined ? [] : [`--${name}=${values[name]}`],
  );
  const program = fileURLToPath(import.meta.resolve('#naru'));
  return {
    tool: (...words) =>
      new Promise((done, reject) => {
        const options = { timeout: toolMsMax, maxBuffer: Number.POSITIVE_INFINITY };
        execFile(process.execPath, [program, ...words, ...connection], options, (error, stdout, stderr) =>
          error === null ? done(stdout) : reject(new CommandError(stderr.trim() || `'naru ${words[0]}' has not ended`)),
        );
      }),
    read: (path) => readFile(path, 'utf8').catch(unreadable),
    modifiedAt: (path) => stat(path).then(({ mtimeMs }) => mtimeMs / 1000, unreadable),
    coordinatorDirectory: async () => {
      const path = readPropertiesFile(values.config)['data.dir'];
      return path && resolve(path);
    },
  };
}

function unreadable(cause: Error): never {
  throw new CommandError(cause.message, { cause });
}
