import { existsSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { quoted } from '@naru/observability';
import type { Command } from '../command.ts';
import { bootstrapFlags } from '../connection.ts';
import type { Subject } from '../doctor/examine.ts';
import { isHealthy, textOf } from '../doctor/finding.ts';
import { type FlagValues, parseFlags, UsageError } from '../flags.ts';
import { askControl } from '../local-cluster/control.ts';
import {
  bootstrapServers,
  defaultDataDirectory,
  nodesOf,
  propertiesFile,
  readLayout,
} from '../local-cluster/layout.ts';
import { clientFile } from '../local-cluster/security-files.ts';
import { serviceUrl } from '../local-cluster/services.ts';

const flags = {
  'bootstrap-server': { ...bootstrapFlags['bootstrap-server'], doc: 'A cluster to check as a client' },
  'command-config': bootstrapFlags['command-config'],
  config: { kind: 'list', value: 'file', doc: 'Properties file of a broker or coordinator on this host' },
  service: { kind: 'list', value: 'url', doc: 'A Connect worker or a schema registry to check' },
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
    'Explains what is wrong in a cluster and on this host, and changes nothing. The exit status is 1 if there is an error or a warning.',
  usage: `naru doctor                                                    the local cluster
       naru doctor --bootstrap-server <host:port> [--config <file> …]`,
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    const subject = await whatToExamine(values);
    const examination = await (await import('../doctor/examine.ts')).examine(subject);
    process.stdout.write(values.json ? `${JSON.stringify(examination)}\n` : textOf(examination));
    return isHealthy(examination) ? 0 : 1;
  },
};

async function whatToExamine(values: FlagValues<typeof flags>): Promise<Subject> {
  const { 'bootstrap-server': servers, config: files, 'data-dir': dataDirectory, 'command-config': given } = values;
  const services = values.service.map((url) => {
    if (/^https?:\/\/[^@]+$/.test(url) && URL.canParse(url)) return { name: 'the service', url };
    throw new UsageError('--service is a URL without credentials, such as http://localhost:8083');
  });
  if (servers !== undefined || files.length + services.length > 0)
    return { servers, files, services, clientSettings: given };
  const layout = readLayout(dataDirectory);
  if (layout === undefined) {
    throw new UsageError(
      `there is no local cluster in ${dataDirectory}: specify --bootstrap-server, --config or --data-dir`,
    );
  }
  // A supervisor that is suspended accepts the request and never responds.
  const hangs = delay(2_000, true, { ref: false });
  const isRunning = (await Promise.race([askControl(dataDirectory, { command: 'status' }), hangs])) !== undefined;
  const start = ['start', ...(layout.services ?? []).map((name) => `--${name}`)].join(' ');
  return {
    services: (layout.services ?? []).map((name) => ({ name, url: serviceUrl(name, layout) })),
    localStart: (name) => `naru cluster ${isRunning ? `restart ${name}` : start} --data-dir ${quoted(dataDirectory)}`,
    servers: bootstrapServers(layout),
    files: nodesOf(layout).map((node) => propertiesFile(dataDirectory, node)),
    clientSettings:
      given ?? (layout.isSecure && existsSync(clientFile(dataDirectory)) ? clientFile(dataDirectory) : undefined),
  };
}
