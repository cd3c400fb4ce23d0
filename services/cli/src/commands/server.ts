import type { Command } from '../command.ts';
import { serverHost } from '../server-host.ts';
import { startCoordinator } from './node.ts';

const summary = 'Runs a coordinator and a broker in one process.';
const usage = 'naru server [--config FILE] [--override key=value …] [--ignore-kafka-variables]';

const help = `${summary}

Usage: ${usage}

Without settings, the node is a whole cluster on 127.0.0.1:9092, with its data in ./data.
KAFKA_* variables configure it like the image apache/kafka, and override the file:

  KAFKA_LISTENERS                   PLAINTEXT://:9092,CONTROLLER://:9093
  KAFKA_ADVERTISED_LISTENERS        PLAINTEXT://host-1:9092
  KAFKA_LOG_DIRS                    /var/lib/naru
  KAFKA_NODE_ID                     1
  KAFKA_CONTROLLER_QUORUM_VOTERS    1@host-1:9093,2@host-2:9093,3@host-3:9093

'naru broker --help' lists all settings. See docs/operations/containers.md.
`;

export const command: Command = {
  name: 'server',
  summary,
  usage,
  flags: {},
  isPassedThrough: true,
  run: async (argv) => {
    if (argv.includes('--help') || argv.includes('-h')) {
      process.stdout.write(help);
      return 0;
    }
    const { main } = await import('@naru/broker/server');
    // After a fatal error the ports are still open, so the event loop would not become empty.
    return process.exit(await main(argv, startCoordinator, serverHost()));
  },
};
