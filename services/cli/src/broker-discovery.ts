import { registeredEndpoints } from '@naru/broker/registered-endpoints';
import { defineConfig, parseZooKeeperConnect, readProperties, sslSettings } from '@naru/config';
import {
  CoordinatorReach,
  type CoordinatorSession,
  coordinatorStatus,
  openCertificate,
  openSession,
} from '@naru/coordinator-client';
import { silentLogger } from '@naru/observability';
import { encryptedRuntime, formatAddress, type Runtime } from '@naru/runtime';
import { createNodeRuntime } from '@naru/runtime/node';
import { CommandError } from './command.ts';
import { withProviders } from './config-providers.ts';
import { remark } from './flags.ts';
import { readBytes } from './text-file.ts';

/** Long enough for the coordinators to elect a leader. */
const connectTimeoutMs = 5_000;

/** Parses ZooKeeper's connection string, `host[:port],host[:port]/chroot`, into the addresses of coordinators. */
export function coordinatorsIn(connect: string): string[] {
  const { servers, remarks } = parseZooKeeperConnect(connect);
  for (const line of remarks) remark(line);
  return servers;
}

/** Reads the `ssl.*` settings of `--zk-tls-config-file`, with or without Kafka's prefix `zookeeper.`. */
export function coordinatorTlsSettings(file: string | undefined): Record<string, string> | undefined {
  if (file === undefined) return undefined;
  const values = withProviders(readProperties(readBytes(file)).values);
  if (values['zookeeper.ssl.client.enable']?.trim().toLowerCase() === 'false') return undefined;
  const entries = Object.entries(values).map(([key, value]) => [key.replace(/^zookeeper\./, ''), value] as const);
  return Object.fromEntries(entries.filter(([key]) => Object.hasOwn(sslSettings, key)));
}

function runtimeFor(tlsFile: string | undefined): Runtime {
  const runtime = createNodeRuntime();
  const settings = coordinatorTlsSettings(tlsFile);
  if (settings === undefined) return runtime;
  const edges = { clock: runtime.clock, logger: silentLogger };
  return encryptedRuntime(runtime, openCertificate(defineConfig(sslSettings).parse(settings), edges).source);
}

/** Calls `work` with a session for ZooKeeper's connection string, and closes the session afterwards. */
export async function withCoordinators<T>(
  connect: string,
  tlsFile: string | undefined,
  work: (session: CoordinatorSession) => Promise<T>,
): Promise<T> {
  const reach = new CoordinatorReach();
  const options = { servers: coordinatorsIn(connect), connectTimeoutMs, reach };
  let trouble: string | undefined;
  // The session forgets the reasons when it gives up.
  const observer = setInterval(() => {
    trouble = reach.trouble ?? trouble;
  }, 100);
  const opened = Promise.resolve().then(() => openSession(runtimeFor(tlsFile), options));
  const session = await opened
    .catch((error: Error) => {
      const reason = trouble?.replace(/; retrying$/, '') ?? error.message;
      const fix = reason.includes('is not a coordinator') ? '; name a broker with --bootstrap-server' : '';
      const tls = reason.includes('TLS') && tlsFile === undefined ? '; for TLS, add --zk-tls-config-file' : '';
      throw new CommandError(`${reason}${fix}${tls}`, { cause: error });
    })
    .finally(() => clearInterval(observer));
  try {
    return await work(session);
  } finally {
    await session.close();
  }
}

/** Returns the addresses at which the running brokers accept clients with this security protocol. */
export async function brokersKnownTo(connect: string, tlsFile: string | undefined, protocol: string): Promise<string> {
  const brokers = await withCoordinators(connect, tlsFile, registeredEndpoints);
  if (brokers.length === 0) {
    throw new CommandError(`no broker is registered with ${connect}; start one with kafka-server-start.sh`);
  }
  // The first listener of each broker comes first. Others follow, in case this machine cannot reach that listener.
  const matching = brokers.map((endpoints) => endpoints.filter((endpoint) => endpoint.protocol === protocol));
  const usable = [...matching.flatMap((all) => all.slice(0, 1)), ...matching.flatMap((all) => all.slice(1))];
  if (usable.length > 0) return usable.map(({ address }) => formatAddress(address)).join(',');
  const offered = [...new Set(brokers.flat().map((endpoint) => endpoint.protocol))].join(' or ');
  throw new CommandError(
    `the brokers have no ${protocol} listener; add --command-config with a file that sets security.protocol to ${offered}`,
  );
}

/** Whether a coordinator responds at one of the addresses. */
export function isCoordinator(servers: string): Promise<boolean> {
  const runtime = createNodeRuntime();
  const asked = servers.split(',').map((server) => coordinatorStatus(runtime, server));
  return Promise.any(asked).then(
    () => true,
    () => false,
  );
}
