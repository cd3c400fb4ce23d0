import type { CoordinatorStart } from '@naru/broker/main';
import type { Command } from '../command.ts';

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

export const startCoordinator: CoordinatorStart = async (runtime, settings, { logger, metrics, load, onNotice }) => {
  const { createCoordinator, parseCoordinatorConfig } = await import('@naru/coordinator');
  const edges = { logger: logger.child({ part: 'coordinator' }), load, onNotice };
  const coordinator = await createCoordinator(runtime, parseCoordinatorConfig(settings), edges);
  coordinator.publishConditions(metrics);
  return coordinator;
};

/** Loads the main function of a broker, which also runs a coordinator if Kafka's `process.roles` asks for one. */
export async function loadBroker(): Promise<{ main: (argv: readonly string[]) => Promise<number> }> {
  const { main } = await import('@naru/broker/main');
  return { main: (argv) => main(argv, startCoordinator) };
}

const runCoordinator = nodeCommand('coordinator', () => import('@naru/coordinator/main') as never);

/** The actions of `naru coordinator` that administer the quorum instead of running a node. */
export const quorumActions = ['status', 'add', 'remove', 'replace', 'elect', 'recover', 'snapshot'];

export const coordinatorCommand: Command = {
  ...runCoordinator,
  run: async (argv) => {
    const actions = () => import('./coordinator-actions.ts');
    if (quorumActions.includes(argv[0] ?? '')) return (await actions()).runAction(argv);
    if (argv.includes('--help')) process.stdout.write((await actions()).actionsText());
    return runCoordinator.run(argv);
  },
};
