import { disable, enable, giveUp, hold, move, now, resume, status } from '../backup/control.ts';
import { extract } from '../backup/extract.ts';
import { type FlagName, flags, type Values } from '../backup/flags.ts';
import { list, verify } from '../backup/inspect.ts';
import { progress, restore } from '../backup/restore.ts';
import type { Command } from '../command.ts';
import { parseFlags, rejectFlags, UsageError } from '../flags.ts';

interface Action {
  readonly run: (values: Values, url: string | undefined) => Promise<void>;
  readonly takesUrl?: boolean;
  readonly flags: readonly FlagName[];
}

const connection = ['bootstrap-server', 'command-config'] as const;
const selection = ['backup', 'at', 'point', 'partial'] as const;
const target = ['config', 'server', 'override', 'data-dir', 'coordinators', 'port-offset', 'secure'] as const;

const actions = new Map<string, Action>([
  ['enable', { run: enable, takesUrl: true, flags: [...connection, 'interval', 'keep', 'exclude'] }],
  ['disable', { run: disable, flags: connection }],
  ['status', { run: status, flags: [...connection, 'json'] }],
  ['now', { run: now, flags: connection }],
  ['resume', { run: resume, flags: [...connection, 'force'] }],
  ['move', { run: move, takesUrl: true, flags: [...connection, 'skip-damaged'] }],
  ['hold', { run: hold, flags: [...connection, 'point'] }],
  ['give-up', { run: giveUp, flags: [...connection, 'point'] }],
  ['list', { run: list, takesUrl: true, flags: [...selection, 'json'] }],
  ['verify', { run: verify, takesUrl: true, flags: selection }],
  ['restore', { run: restore, takesUrl: true, flags: [...selection, ...target, 'brokers', 'exclude'] }],
  ['progress', { run: progress, flags: ['config', 'server', 'override', 'wait'] }],
  [
    'extract',
    { run: extract, takesUrl: true, flags: [...connection, ...selection, 'topic', 'to', 'resume', 'skip-damaged'] },
  ],
]);

export const command: Command<typeof flags> = {
  name: 'backup',
  summary:
    'Saves restore points of a cluster, and restores the cluster or one topic. URL is s3://BUCKET/PREFIX or a directory, by default .naru-backup. POINT is --at or --point, with --backup and --partial. See docs/operations/backup.md.',
  usage: `naru backup enable [URL] --bootstrap-server <host:port> [--interval 5m] [--keep <count>] [--exclude <topics>]
       naru backup status [--json] | now | disable | resume [--force] --bootstrap-server <host:port>
       naru backup move URL [--skip-damaged] --bootstrap-server <host:port>
       naru backup hold | give-up --point <number> --bootstrap-server <host:port>
       naru backup list [URL] [POINT] [--json]            the points, or the topics of one
       naru backup verify [URL] [POINT]
       naru backup restore [URL] [POINT] --config <file> | --server [--brokers <ids>] [--exclude <topics>]
       naru backup restore [URL] [POINT] [--data-dir .naru] [--port-offset 0] [--secure]
       naru backup progress --config <file> [--wait]
       naru backup extract [URL] [POINT] --topic <name> [--to <name>] [--resume] --bootstrap-server <host:port>`,
  flags,
  actions: [...actions.keys()],
  run: async (argv) => {
    const { values, positional } = parseFlags(flags, argv, 2);
    const [name = '', url] = positional;
    const action = actions.get(name);
    if (action === undefined) {
      const problem = name === '' ? 'an action is missing' : `unknown action '${name}'`;
      throw new UsageError(`${problem}; the actions are ${[...actions.keys()].join(', ')}`);
    }
    if (url !== undefined && !action.takesUrl) throw new UsageError(`unexpected argument '${url}'`);
    const others = (Object.keys(flags) as FlagName[]).filter((flag) => !action.flags.includes(flag));
    rejectFlags(values, others, `to 'naru backup ${name}'`);
    await action.run(values, url);
    return 0;
  },
};
