import { remarksOnEnvironment } from '../cluster-environment.ts';
import { type Command, CommandError } from '../command.ts';
import { type FlagValues, keyValues, parseFlags, UsageError, wholeNumber } from '../flags.ts';
import { askControl, type ControlRequest, dataDirFlag, successOf } from '../local-cluster/control.ts';
import {
  bootstrapServers,
  brokersMax,
  type ClusterLayout,
  consoleUrls,
  coordinatorsMax,
  defaultDataDirectory,
  idsOf,
  nextId,
  readLayout,
  serviceNames,
  withIds,
} from '../local-cluster/layout.ts';
import {
  authorityFile,
  clientSettingsText,
  firstUser,
  isSecured,
  passwordFile,
} from '../local-cluster/security-files.ts';
import { serviceLine } from '../local-cluster/services.ts';
import { Supervisor } from '../local-cluster/supervisor.ts';

const flags = {
  brokers: {
    kind: 'value',
    value: 'count',
    doc: 'With start: number of brokers (default: as at the last start, or 3)',
  },
  coordinators: {
    kind: 'value',
    value: 'count',
    doc: 'With start: number of coordinators, preferably odd (default: as at the last start, or 3)',
  },
  'log-dirs': {
    kind: 'value',
    value: 'count',
    doc: 'With start: number of data directories of each broker (default: as at the last start, or 1)',
  },
  'data-dir': {
    kind: 'value',
    value: 'directory',
    default: defaultDataDirectory,
    doc: 'Directory with the data of all nodes',
  },
  'port-offset': {
    kind: 'value',
    value: 'number',
    doc: 'With start: added to every port, such as 9092 and 2181 (default: as at the last start, or 0)',
  },
  secure: { kind: 'switch', doc: 'With start: enable TLS and client authentication; only for a new data directory' },
  connect: { kind: 'switch', doc: 'With start: also run a Connect worker, on port 8083' },
  'schema-registry': { kind: 'switch', doc: 'With start: also run a schema registry, on port 8081' },
  rolling: {
    kind: 'switch',
    doc: 'With restart: every node, one at a time. Clients continue, but the running jobs of workers start again',
  },
  override: { kind: 'list', value: 'key=value', doc: 'With start: a setting of every broker' },
} as const;

const actions = ['start', 'status', 'restart', 'stop', 'add', 'remove', 'replace'];
const logDirsMax = 16;

export const command: Command<typeof flags> = {
  name: 'cluster',
  summary: 'Runs a cluster on this machine, with a process for each node.',
  usage: `naru cluster start [--brokers 3] [--coordinators 3] [--data-dir .naru] [--port-offset 0] [--secure]
                          [--log-dirs 1] [--connect] [--schema-registry]
       naru cluster status [--data-dir .naru]
       naru cluster restart <node> [--data-dir .naru]     for example broker-2; all restarts every node that is down
       naru cluster restart --rolling [--data-dir .naru]
       naru cluster add broker|coordinator [--data-dir .naru]
       naru cluster remove <node> [--data-dir .naru]      a coordinator, or a broker without replicas
       naru cluster replace <coordinator> [--data-dir .naru]
       naru cluster stop [<node>] [--data-dir .naru]`,
  flags,
  actions,
  run: async (argv) => {
    const { values, positional } = parseFlags(flags, argv, Number.POSITIVE_INFINITY);
    // `--override a=1 b=2` is the same as `--override a=1 --override b=2`.
    const isSetting = (word: string): boolean => values.override.length > 0 && word.includes('=');
    const [action, node, more] = positional.filter((word) => !isSetting(word));
    const unexpected = action === 'start' || action === 'status' ? node : more;
    if (unexpected !== undefined) {
      const hint = unexpected.includes('=') ? '; settings must follow --override' : '';
      throw new UsageError(`unexpected argument '${unexpected}'${hint}`);
    }
    switch (action) {
      case 'start':
        return start({ ...values, override: [...values.override, ...positional.filter(isSetting)] });
      case 'status':
        return (await import('../local-cluster/status.ts')).printStatus(values['data-dir']);
      case 'restart':
        if (!values.rolling) return restart(values['data-dir'], node);
        if (node !== undefined) throw new UsageError('--rolling restarts every node; leave out the name');
        return (await import('../local-cluster/rolling-restart.ts')).restartRolling(values['data-dir']);
      case 'stop':
        return node === undefined
          ? stop(values['data-dir'])
          : change(values['data-dir'], { command: 'stop-node', node });
      case 'add':
        if (node !== 'broker' && node !== 'coordinator')
          throw new UsageError("specify 'add broker' or 'add coordinator'");
        return change(values['data-dir'], { command: 'add', kind: node });
      case 'remove':
      case 'replace':
        if (node === undefined)
          throw new UsageError(`the name of a node is missing, for example: naru cluster ${action} coordinator-2`);
        return change(values['data-dir'], { command: action, node });
      default:
        throw new UsageError(
          action === undefined
            ? `an action is missing: ${actions.join(', ')}`
            : `unknown action '${action}'; the actions are ${actions.join(', ')}`,
        );
    }
  },
};

function layoutOf(values: FlagValues<typeof flags>): ClusterLayout {
  const dataDirectory = values['data-dir'];
  const { brokers = 3, coordinators = 3, portOffset = 0, logDirs = 1, ids } = readLayout(dataDirectory) ?? {};
  const services = serviceNames.filter((name) => values[name]);
  const logDirsCount = wholeNumber('log-dirs', values['log-dirs'] ?? `${logDirs}`, 1, logDirsMax);
  const layout: ClusterLayout = {
    version: 1,
    brokers: wholeNumber('brokers', values.brokers ?? `${brokers}`, 1, brokersMax),
    coordinators: wholeNumber('coordinators', values.coordinators ?? `${coordinators}`, 1, coordinatorsMax),
    portOffset: wholeNumber('port-offset', values['port-offset'] ?? `${portOffset}`, 0, 50_000),
    // A cluster that was created with `--secure` remains secure without the flag.
    ...(values.secure || isSecured(dataDirectory) ? { isSecure: true } : {}),
    ...(services.length > 0 ? { services } : {}),
    ...(logDirsCount > 1 ? { logDirs: logDirsCount } : {}),
    ...(ids && { ids }),
  };
  if (ids?.broker === undefined) return layout;
  const firstNew = nextId(dataDirectory, layout, 'broker');
  const known = idsOf(layout, 'broker');
  return withIds(
    layout,
    'broker',
    Array.from({ length: layout.brokers }, (_, i) => known[i] ?? firstNew + i - known.length),
  );
}

function consoleText(dataDirectory: string, layout: ClusterLayout): string {
  const [first, ...others] = consoleUrls(layout);
  const lines = [`Web console: ${first}`];
  if (others.length > 0) lines.push(`  The other brokers serve it too: ${others.join(' ')}`);
  if (layout.isSecure) {
    lines.push(`  Sign in as ${firstUser} with the password in ${passwordFile(dataDirectory)}`);
    lines.push(`  The browser shows a warning unless it trusts ${authorityFile(dataDirectory)}`);
  }
  return `${lines.join('\n')}\n`;
}

async function start(values: FlagValues<typeof flags>): Promise<number> {
  const dataDirectory = values['data-dir'];
  const layout = layoutOf(values);
  for (const line of remarksOnEnvironment(process.env)) process.stderr.write(`${line}\n`);
  const began = performance.now();
  const signal = nextSignal();
  let stopRequested: (() => void) | undefined;
  const stopRequest = new Promise<void>((resolve) => {
    stopRequested = resolve;
  });
  const supervisor = await Supervisor.start({
    dataDirectory,
    layout,
    brokerSettings: keyValues('override', values.override),
    onStarting: () => {
      const nodes = `${layout.brokers} brokers, ${layout.coordinators} coordinators`;
      process.stderr.write(`Starting Naru: ${nodes}, data in ${dataDirectory}. Ctrl-C stops the cluster.\n`);
    },
    onDeath: (status) => {
      const { name, pid, reason } = status;
      process.stderr.write(
        `${name}${pid === undefined ? '' : ` (pid ${pid})`} ${reason}; restart it with: naru cluster restart ${name}${dataDirFlag(dataDirectory)}\n`,
      );
    },
    onNotice: (node, line) => void process.stderr.write(`${node}: ${line}\n`),
    onStopRequested: () => stopRequested?.(),
  });
  const seconds = ((performance.now() - began) / 1000).toFixed(1);
  process.stdout.write(
    `Naru is ready after ${seconds} s: ${layout.brokers} brokers, ${layout.coordinators} coordinators, data in ${dataDirectory}; bootstrap servers: ${bootstrapServers(layout)}\n`,
  );
  const clients = layout.isSecure ? clientSettingsText(dataDirectory, bootstrapServers(layout)) : '';
  process.stdout.write(`${consoleText(dataDirectory, layout)}${clients}`);
  for (const name of layout.services ?? []) process.stdout.write(serviceLine(dataDirectory, name, layout));
  const requested = await Promise.race([signal, stopRequest]);
  if (requested !== undefined) process.stderr.write(`${requested}: stopping\n`);
  await supervisor.stop();
  return 0;
}

/** Resolves with the first signal that stops the cluster. A second signal exits the process immediately. */
function nextSignal(): Promise<string> {
  return new Promise((resolve) => {
    let isStopping = false;
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
      process.on(signal, () => {
        if (isStopping) process.exit(130);
        isStopping = true;
        resolve(signal);
      });
    }
  });
}

async function restart(dataDirectory: string, node: string | undefined): Promise<number> {
  if (node === undefined)
    throw new UsageError('the name of a node is missing, for example: naru cluster restart broker-2');
  const current = successOf(await askControl(dataDirectory, { command: 'status' }), dataDirectory);
  const names =
    node === 'all' ? current.nodes.filter((status) => status.state === 'down').map((status) => status.name) : [node];
  if (names.length === 0) process.stdout.write('every node is running\n');
  const responses = await Promise.all(
    names.map((name) => askControl(dataDirectory, { command: 'restart', node: name })),
  );
  for (const [i, response] of responses.entries()) {
    const { nodes } = successOf(response, dataDirectory);
    const status = nodes.find((candidate) => candidate.name === names[i]);
    process.stdout.write(`${names[i]} is running (pid ${status?.pid})\n`);
  }
  return 0;
}

async function change(dataDirectory: string, request: ControlRequest): Promise<number> {
  const { lines } = successOf(await askControl(dataDirectory, request), dataDirectory);
  if (lines === undefined) throw new CommandError('an earlier release runs this cluster; stop it and start it again');
  process.stdout.write(`${lines.join('\n')}\n`);
  return 0;
}

async function stop(dataDirectory: string): Promise<number> {
  successOf(await askControl(dataDirectory, { command: 'stop' }), dataDirectory);
  process.stdout.write('stopped\n');
  return 0;
}
