import type { Command } from '../command.ts';
import * as node from './node.ts';

/** `naru broker start [-daemon] FILE [--override key=value …]` is `kafka-server-start.sh`. */
export const brokerCommand: Command = {
  ...node.brokerCommand,
  run: (argv) => {
    const [action, first, ...rest] = argv;
    if (action !== 'start') return node.brokerCommand.run(argv);
    const isDaemon = first === '-daemon' || first === '--daemon';
    return node.brokerCommand.run(isDaemon ? ['--daemon', '--config', ...rest] : ['--config', ...argv.slice(1)]);
  },
};

export const coordinatorCommand: Command = node.coordinatorCommand;
