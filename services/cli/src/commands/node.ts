import { readFileSync } from 'node:fs';
import type { CoordinatorStart } from '@naru/broker/main';
import { readProperties } from '@naru/config';
import type { Command } from '../command.ts';
import { withProviders } from '../config-providers.ts';
import { formatHelp, keyValues, parseFlags } from '../flags.ts';

/** `naru broker` and `naru coordinator` run the main function of the service in this process. */
export function nodeCommand(
  name: 'broker' | 'coordinator',
  load: () => Promise<{ main: (argv: readonly string[]) => Promise<number> }>,
): Command {
  return {
    name,
    summary: `Runs one ${name} in the foreground.`,
    usage: `naru ${name} --config FILE [--override key=value …]`,
    flags: {},
    isPassedThrough: true,
    // After a fatal error the ports are still open, so the event loop would not become empty.
    run: async (argv) => process.exit(await (await load()).main(argv)),
  };
}

const startCoordinator: CoordinatorStart = async (runtime, settings, { logger, onNotice }) => {
  const { createCoordinator, parseCoordinatorConfig } = await import('@naru/coordinator');
  const edges = { logger: logger.child({ part: 'coordinator' }), onNotice };
  return createCoordinator(runtime, parseCoordinatorConfig(settings), edges);
};

/** Loads the main function of a broker, which also runs a coordinator if Kafka's `process.roles` asks for one. */
export async function loadBroker(): Promise<{ main: (argv: readonly string[]) => Promise<number> }> {
  const { main } = await import('@naru/broker/main');
  return { main: (argv) => main(argv, startCoordinator) };
}

const runCoordinator = nodeCommand('coordinator', () => import('@naru/coordinator/main') as never);

export const coordinatorCommand: Command = {
  ...runCoordinator,
  run: (argv) => {
    const [action, ...rest] = argv;
    return action === 'replace' || action === 'elect' ? runAction(action, rest) : runCoordinator.run(argv);
  },
};

const actionFlags = {
  config: {
    kind: 'value',
    value: 'file',
    required: true,
    doc: 'Properties file of the coordinator',
  },
  override: { kind: 'words', value: 'key=value', doc: 'Settings that override the file' },
} as const;

const actions = {
  replace: {
    summary: 'Replaces the damaged or lost state of a stopped coordinator with a copy from the others.',
    load: async () => (await import('../local-cluster/replace-coordinator.ts')).replaceCoordinator,
  },
  elect: {
    summary: 'Lets the running majority of the coordinators elect a leader without waiting for the missing ones.',
    load: async () => (await import('../local-cluster/elect-coordinator.ts')).electCoordinator,
  },
} as const;

async function runAction(name: keyof typeof actions, argv: readonly string[]): Promise<number> {
  const { summary, load } = actions[name];
  if (argv.includes('--help')) {
    process.stdout.write(formatHelp(`naru coordinator ${name} --config FILE`, summary, actionFlags));
    return 0;
  }
  const { values } = parseFlags(actionFlags, argv);
  const { parseCoordinatorConfig } = await import('@naru/coordinator');
  const { createNodeRuntime } = await import('@naru/runtime/node');
  const action = await load();
  const file = readProperties(readFileSync(values.config)).values;
  const config = parseCoordinatorConfig(withProviders({ ...file, ...keyValues('override', values.override) }));
  await action(createNodeRuntime(), config, (line) => void process.stdout.write(`${line}\n`));
  return 0;
}
