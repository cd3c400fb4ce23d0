import { cpSync, existsSync, mkdirSync, readdirSync, renameSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseServerConfig, planRestore, type RestorePlan, readBrokerConfig, selectPoint } from '@naru/broker';
import { installBackup, parseCoordinatorConfig, QuorumClient, restoreProgress } from '@naru/coordinator';
import { createNodeRuntime, ignoreInGit } from '@naru/runtime/node';
import { CommandError } from '../command.ts';
import { quorumClientOf, withCopies } from '../commands/coordinator-actions.ts';
import { hostSources } from '../config-providers.ts';
import { readPropertiesFile } from '../connection.ts';
import { keyValues, rejectFlags, remark, UsageError, wholeNumber } from '../flags.ts';
import { dataDirFlag } from '../local-cluster/control.ts';
import {
  brokersMax,
  type ClusterLayout,
  clusterIdIn,
  coordinatorsMax,
  defaultDataDirectory,
  type NodeLayout,
  nodeProperties,
  nodesOf,
  readLayout,
  withIds,
  writeLayout,
} from '../local-cluster/layout.ts';
import { isSecured, securityDirectory } from '../local-cluster/security-files.ts';
import { serverHost } from '../server-host.ts';
import { excludedTopics, type Values } from './flags.ts';
import { print } from './reporting.ts';
import { criteriaOf, storeUrlOf, withStore } from './store.ts';

const pollMs = 2_000;
/** A broker that was just started again has not replaced the report of its failure yet. */
const restartMs = 20_000;

export async function restore(values: Values, url: string | undefined): Promise<void> {
  const client = await coordinatorOf(values);
  if (client === undefined) return restoreLocally(values, url);
  rejectFlags(values, ['data-dir', 'coordinators', 'port-offset', 'secure'], 'with --config or --server');
  if (!(await install(client, values, url))) return;
  print('Start this node first, then any other coordinators, and then all brokers with empty data directories.');
  if (!values.server) print(`Follow their downloads with: naru backup progress --wait --config ${values.config}`);
}

/** Returns undefined if the flags name no node. */
async function coordinatorOf({ server, config, override }: Values): Promise<QuorumClient | undefined> {
  if (!server) return config === undefined ? undefined : quorumClientOf(config, override);
  const given = { file: readPropertiesFile(config), overrides: keyValues('override', override) };
  const { ownCoordinator } = readBrokerConfig(given, hostSources, (input, jaas) =>
    parseServerConfig(input, jaas, serverHost()),
  );
  if (ownCoordinator === undefined) throw new CommandError('this server has no coordinator; use a node that has one');
  return new QuorumClient(createNodeRuntime(), parseCoordinatorConfig(ownCoordinator.settings), print);
}

/** `prepare` is called after all checks, just before the first change. Returns false if the command was repeated. */
function install(
  client: QuorumClient,
  values: Values,
  url: string | undefined,
  prepare?: (plan: RestorePlan) => void,
): Promise<boolean> {
  const criteria = criteriaOf(values);
  const brokers = values.brokers?.split(',').map((id) => wholeNumber('brokers', id.trim(), 0, 2 ** 31 - 1));
  if (brokers && new Set(brokers).size < brokers.length) throw new UsageError('--brokers names a broker twice');
  const excluded = excludedTopics(values);
  const { backup, at, point, partial } = values;
  const directory = resolve(client.config['data.dir']);
  const request = JSON.stringify({ url: storeUrlOf(url), backup, at, point, partial, brokers, excluded, directory });
  const plan = (): Promise<RestorePlan> =>
    withStore(url, async (store) => {
      const selected = await selectPoint(store, criteria, remark);
      const planned = await planRestore(selected, { random: client.runtime.random, brokers, excluded });
      const strays = selected.point.partitions.filter(({ topicId }) => !selected.image.topicNames.has(topicId));
      for (const topic of new Set(strays.map((saved) => saved.topic))) {
        remark(`the point has records of '${topic}', but not its metadata; 'naru backup extract' can read them`);
      }
      prepare?.(planned);
      if (planned.removesThrottles) remark('reassignment throttles are removed, because a restore completes all moves');
      if (planned.isTiered) remark(dependenceOn(selected.point.round));
      return planned;
    });
  return withCopies((copyOf) => installBackup(client, { request, plan, copyOf }));
}

function dependenceOn(round: number): string {
  return [
    `the remote records of tiered topics stay in this store, and the new cluster LOSES them if point ${round} expires;`,
    `if the original cluster still runs, run 'naru backup hold --point ${round}' there,`,
    "and make the new one independent with 'naru backup move URL'",
  ].join(' ');
}

/** Prepares the directory from which `naru cluster start` starts the restored cluster. */
async function restoreLocally(values: Values, url: string | undefined): Promise<void> {
  rejectFlags(values, ['override'], 'without --config');
  const directory = values['data-dir'] ?? defaultDataDirectory;
  const before = readLayout(directory);
  const layout: ClusterLayout = {
    version: 1,
    brokers: 0,
    coordinators: wholeNumber(
      'coordinators',
      values.coordinators ?? `${before?.coordinators ?? 3}`,
      1,
      coordinatorsMax,
    ),
    portOffset: wholeNumber('port-offset', values['port-offset'] ?? `${before?.portOffset ?? 0}`, 0, 50_000),
    ...(before?.logDirs && { logDirs: before.logDirs }),
  };
  const [first, ...others] = nodesOf(layout, ['coordinator']) as [NodeLayout, ...NodeLayout[]];
  const config = parseCoordinatorConfig(nodeProperties(resolve(directory), first, layout));
  // The metadata contains the credentials of users.
  process.umask(0o077);
  await install(new QuorumClient(createNodeRuntime(), config, print), values, url, (plan) =>
    prepareDirectory(directory, withIds(layout, 'broker', plan.brokers), values.secure, plan),
  );
  if (existsSync(join(directory, first.name, 'raft'))) return;
  // All nodes start together, and empty coordinators could found another cluster before the first one reaches them.
  for (const { name } of others) {
    const target = join(directory, name, 'snapshots');
    if (existsSync(target)) continue;
    cpSync(join(directory, first.name, 'snapshots'), `${target}.new`, { recursive: true });
    renameSync(`${target}.new`, target);
  }
  print(`The brokers download their records when you start the cluster: naru cluster start${dataDirFlag(directory)}`);
}

function prepareDirectory(directory: string, layout: ClusterLayout, isSecure: boolean, plan: RestorePlan): void {
  if (plan.brokers.some((id) => id < 1 || id > brokersMax)) {
    throw new CommandError(`the brokers of a local cluster have ids from 1 to ${brokersMax}; add --brokers 1,2,3`);
  }
  // An interrupted attempt may have left an empty folder for snapshots in the first coordinator.
  const hasMetadata = readdirSync(directory).some((name) =>
    existsSync(join(directory, name, name === 'coordinator-1' ? 'raft' : 'snapshots')),
  );
  if (hasMetadata || clusterIdIn(directory, layout) !== undefined) {
    throw new CommandError(`${directory} is not empty; move it aside, or give another --data-dir; nothing was changed`);
  }
  ignoreInGit(directory, ['broker-*', 'coordinator-*', 'security', 'cluster.json']);
  if (isSecure) mkdirSync(securityDirectory(directory), { recursive: true });
  if (!isSecured(directory) && plan.znodes.some(({ path }) => path.startsWith('/config/users/'))) {
    remark('the point has users, but without --secure the restored cluster does not authenticate its clients');
  }
  writeLayout(directory, layout);
}

export async function progress(values: Values): Promise<void> {
  const client = await coordinatorOf(values);
  if (client === undefined) throw new UsageError('missing required flag --config');
  const patientUntilMs = performance.now() + (values.wait ? restartMs : 0);
  const printed = new Map<number, string>();
  for (; ; await delay(pollMs)) {
    const { description, isComplete, brokers } = await restoreProgress(client);
    if (isComplete) return print(`The restore of ${description} is complete.`);
    for (const { id, text } of brokers) {
      if (printed.get(id) !== text) print(`broker ${id}: ${text}`);
      printed.set(id, text);
    }
    const failed = brokers.find(({ hasFailed }) => hasFailed);
    if (failed && performance.now() >= patientUntilMs) {
      throw new CommandError(`broker ${failed.id} has stopped; remove the cause, and start it again`);
    }
    if (!values.wait) throw new CommandError(`the restore of ${description} is not complete yet`);
  }
}
