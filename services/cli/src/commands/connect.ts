import type { Command } from '../command.ts';
import { overrideArguments, startFlags, startOf } from './servers.ts';

const modes = ['standalone', 'distributed'] as const;

/** `standalone` and `distributed` are `connect-standalone.sh` and `connect-distributed.sh`. */
export const connectCommand: Command = {
  name: 'connect',
  summary: 'Runs one Connect worker. A connector file has properties or JSON.',
  usage: `connect-standalone.sh [-daemon] WORKER_FILE [CONNECTOR_FILE …] [--override key=value …]
       connect-distributed.sh [-daemon] WORKER_FILE [CONNECTOR_FILE …] [--override key=value …]
       naru connect WORKER_FILE …     takes the mode from the file`,
  flags: startFlags,
  actions: modes,
  run: async (argv) => {
    const mode = modes.find((name) => name === argv[0]);
    const example = `connect-${mode ?? 'distributed'}.properties`;
    const { file, further, overrides, passed } = startOf(argv.slice(mode ? 1 : 0), example, Number.POSITIVE_INFINITY);
    const { main } = await import('@naru/connect/main');
    process.exit(await main(['--config', file, ...overrideArguments(overrides), ...passed], further, mode));
  },
};
