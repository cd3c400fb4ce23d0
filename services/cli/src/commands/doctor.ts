import { existsSync } from 'node:fs';
import type { Command } from '../command.ts';
import { bootstrapFlags } from '../connection.ts';
import { type FlagValues, parseFlags, UsageError } from '../flags.ts';
import {
  bootstrapServers,
  defaultDataDirectory,
  nodesOf,
  propertiesFile,
  readLayout,
} from '../local-cluster/layout.ts';
import { clientFile } from '../local-cluster/security-files.ts';

const flags = {
  'bootstrap-server': { ...bootstrapFlags['bootstrap-server'], doc: 'A cluster to check as a client' },
  'command-config': bootstrapFlags['command-config'],
  config: { kind: 'list', value: 'file', doc: 'Properties file of a broker or coordinator on this host' },
  'data-dir': {
    kind: 'value',
    value: 'directory',
    default: defaultDataDirectory,
    doc: 'Directory of the local cluster, which is checked if no other flag is given',
  },
  json: { kind: 'switch', doc: 'Print one JSON object' },
} as const;

export const command: Command<typeof flags> = {
  name: 'doctor',
  summary:
    'Explains what is misconfigured in a cluster and on this host, and changes nothing. The exit status is 1 if there is an error or a warning.',
  usage: `naru doctor                                                    the local cluster
       naru doctor --bootstrap-server <host:port> [--config <file> …]`,
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    const { servers, files, clientSettings } = whatToExamine(values);
    const [{ examineCluster }, { examineHost }, { combined, isHealthy, textOf }] = await Promise.all([
      import('../doctor/cluster.ts'),
      import('../doctor/host.ts'),
      import('../doctor/finding.ts'),
    ]);
    const connection = { 'command-config': values['command-config'] ?? clientSettings };
    const examination = combined([
      ...(servers === undefined ? [] : [await examineCluster({ ...connection, 'bootstrap-server': servers })]),
      ...(files.length === 0 ? [] : await examineHost(files)),
    ]);
    process.stdout.write(values.json ? `${JSON.stringify(examination)}\n` : textOf(examination));
    return isHealthy(examination) ? 0 : 1;
  },
};

interface Subject {
  readonly servers: string | undefined;
  readonly files: readonly string[];
  /** The file with which clients connect to a secure local cluster. */
  readonly clientSettings?: string | undefined;
}

function whatToExamine(values: FlagValues<typeof flags>): Subject {
  const { 'bootstrap-server': servers, config: files, 'data-dir': dataDirectory } = values;
  if (servers !== undefined || files.length > 0) return { servers, files };
  const layout = readLayout(dataDirectory);
  if (layout === undefined) {
    throw new UsageError(
      `there is no local cluster in ${dataDirectory}: specify --bootstrap-server, --config or --data-dir`,
    );
  }
  return {
    servers: bootstrapServers(layout),
    files: nodesOf(layout).map((node) => propertiesFile(dataDirectory, node)),
    clientSettings: layout.isSecure && existsSync(clientFile(dataDirectory)) ? clientFile(dataDirectory) : undefined,
  };
}
