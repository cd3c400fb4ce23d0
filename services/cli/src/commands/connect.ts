import type { Command } from '../command.ts';
import { overrideArguments, startFlags, startOf } from './servers.ts';

const modes = ['standalone', 'distributed'] as const;

const flags = {
  daemon: { ...startFlags.daemon, doc: 'Run in the background, with the log in $LOG_DIR, by default in logs/' },
  override: startFlags.override,
};

/** `standalone` and `distributed` are `connect-standalone.sh` and `connect-distributed.sh`. */
export const connectCommand: Command = {
  name: 'connect',
  summary: 'Runs one Connect worker. A connector file has properties or JSON. See docs/connect/workers.md.',
  usage: `connect-standalone.sh [-daemon] WORKER_FILE [CONNECTOR_FILE …] [--override key=value …]
       connect-distributed.sh [-daemon] WORKER_FILE [CONNECTOR_FILE …] [--override key=value …]
       naru connect WORKER_FILE …     takes the mode from the file`,
  flags,
  actions: modes,
  run: async (argv) => {
    const mode = modes.find((name) => name === argv[0]);
    const example = `connect-${mode ?? 'distributed'}.properties`;
    const start = startOf(withFileAsOperand(argv.slice(mode ? 1 : 0)), example, Number.POSITIVE_INFINITY);
    if (start.isDaemon) return inBackground('connect', argv);
    const { main } = await import('@naru/connect/main');
    const options = ['--config', start.file, ...overrideArguments(start.overrides), ...start.passed];
    // After a fatal error the ports are still open, so the event loop would not become empty.
    process.exit(await main(options, start.further, mode));
  },
};

export const schemaRegistryCommand: Command = {
  name: 'schema-registry',
  summary: 'Runs one instance of the schema registry.',
  usage: 'naru schema-registry [-daemon] FILE [--override key=value …]',
  flags,
  isPassedThrough: true,
  run: async (argv) => {
    if (argv.some(isDaemonFlag)) return inBackground('schema-registry', argv);
    process.exit(await (await import('@naru/schema-registry/main')).main(argv));
  },
};

/** Accepts `--config FILE`, as `naru broker` does. */
function withFileAsOperand(argv: readonly string[]): string[] {
  return argv.filter((word) => word !== '--config').map((word) => word.replace(/^--config=/, ''));
}

function isDaemonFlag(word: string): boolean {
  return word === '-daemon' || word === '--daemon';
}

async function inBackground(service: string, argv: readonly string[]): Promise<number> {
  const { startServiceInBackground } = await import('../local-cluster/background.ts');
  return startServiceInBackground(
    service,
    argv.filter((word) => !isDaemonFlag(word)),
  );
}
