import {
  brokerPrincipalsSetting,
  ConfigError,
  type ConfigInput,
  type ConfigValues,
  defineConfig,
  type Port,
  processSettings,
  refuseOpenPorts,
  sslSettings,
  trustedNetworkSetting,
} from '@naru/config';
import type { QuorumMember } from './quorum/state-machine.ts';

export const recoveryWaitMsDefault = 30_000;

const portMax = 65_535;
const mebibyte = 1_048_576;

/** Settings of a coordinator. */
export const coordinatorConfigDefinition = defineConfig({
  'node.id': { type: 'int', min: 1, doc: 'Id of this coordinator, unique among the members.' },
  'cluster.id': {
    type: 'string',
    default: '',
    doc: 'Name of the cluster. Nodes and data directories of another cluster are rejected.',
  },
  'data.dir': {
    type: 'string',
    default: 'coordinator-data',
    doc: 'Directory for the log, the vote and the snapshots.',
  },
  'listen.host': {
    type: 'string',
    default: '127.0.0.1',
    doc: 'Address that the client port and the peer port bind to. An empty value binds all IPv4 and IPv6 interfaces.',
  },
  'client.port': { type: 'int', default: 2181, min: 0, max: portMax, doc: 'Port for clients. 0 selects a free port.' },
  'peer.port': { type: 'int', default: 2888, min: 0, max: portMax, doc: 'Port for the other coordinators.' },
  'metrics.port': {
    type: 'int',
    default: -1,
    min: -1,
    max: portMax,
    doc: 'Port for /metrics, /healthz and /readyz. -1 disables the port, and 0 selects a free port.',
  },
  'metrics.host': {
    type: 'string',
    default: '127.0.0.1',
    doc: 'Address that the metrics port binds to. An empty value binds all IPv4 and IPv6 interfaces.',
  },
  members: {
    type: 'list',
    default: [],
    doc: 'Initial coordinators of the cluster, as id@host:peer-port:client-port, separated by commas. If empty, this node is the only coordinator.',
  },
  join: {
    type: 'boolean',
    default: false,
    doc: "Start outside the quorum and wait to be added; 'members' lists the other coordinators.",
  },
  'coordinator.transport': {
    type: 'string',
    oneOf: ['grpc-js', 'built-in'],
    default: 'grpc-js',
    doc: 'The gRPC implementation of both ports and of the connections to other coordinators. Nodes with different values can connect to each other.',
  },
  'security.protocol': {
    type: 'string',
    oneOf: ['PLAINTEXT', 'SSL'],
    anyCase: true,
    default: 'PLAINTEXT',
    doc: 'SSL: both ports use TLS, and clients and other coordinators must present a certificate.',
  },
  'port.unification': {
    type: 'boolean',
    default: false,
    doc: 'Both ports accept connections with and without TLS, while the cluster migrates to or from TLS. `security.protocol` then only determines how this coordinator connects to the others.',
  },
  ...trustedNetworkSetting,
  'coordinator.principals': {
    type: 'string',
    default: '',
    doc: 'The certificate principals of coordinators, such as `User:CN=coordinator-{id}`, in the format of broker.principals.',
  },
  ...brokerPrincipalsSetting,
  'operator.principals': {
    type: 'string',
    default: '',
    doc: 'The certificate principals of operators, separated by semicolons. Operators may change the quorum membership.',
  },
  ...sslSettings,
  'session.timeout.min.ms': {
    type: 'int',
    default: 1_000,
    min: 100,
    doc: 'Minimum session timeout, in milliseconds.',
  },
  'session.timeout.max.ms': {
    type: 'int',
    default: 60_000,
    min: 100,
    doc: 'Maximum session timeout, in milliseconds.',
  },
  'session.disconnect.grace.ms': {
    type: 'int',
    default: 1_000,
    min: 0,
    doc: 'How long a session remains after its connection is lost, in milliseconds.',
  },
  'election.timeout.ms': {
    type: 'int',
    default: 600,
    min: 50,
    doc: 'Time without a leader after which a node starts an election, in milliseconds.',
  },
  'heartbeat.interval.ms': {
    type: 'int',
    default: 100,
    min: 5,
    doc: 'Interval between heartbeats of the leader, in milliseconds.',
  },
  'fast.failover.enable': {
    type: 'boolean',
    default: true,
    doc: 'A leader that is much slower than the other coordinators transfers its leadership, and the followers of a silent leader campaign in a fixed order, which avoids split votes.',
  },
  'recovery.wait.max.ms': {
    type: 'int',
    default: recoveryWaitMsDefault,
    min: -1,
    doc: 'How long an election after a restart waits for missing coordinators before a simple majority decides, in milliseconds. -1 means no limit. A coordinator that stays away for longer counts as faulty, so an outdated data directory on another coordinator can then lose committed changes that no running broker has seen.',
  },
  'snapshot.threshold.entries': {
    type: 'int',
    default: 20_000,
    min: 16,
    doc: 'Number of log entries after which a snapshot is taken and the log is compacted.',
  },
  'watch.history.entries': {
    type: 'int',
    default: 65_536,
    min: 0,
    doc: 'Number of recent changes that are retained so that watches can resume. A watch that needs older changes restarts with a snapshot.',
  },
  'watch.history.bytes': {
    type: 'int',
    default: 16 * mebibyte,
    min: 0,
    doc: 'Maximum size of the retained changes, in bytes.',
  },
  ...processSettings,
  'log.file': {
    type: 'string',
    doc: "File for this node's log messages. The default is node.log in data.dir, and '-' selects standard output.",
  },
  'log.level': {
    type: 'string',
    default: 'info',
    oneOf: ['debug', 'info', 'warn', 'error', 'silent'],
    doc: "Minimum level of this node's log messages.",
  },
});

export interface CoordinatorConfig extends ConfigValues<typeof coordinatorConfigDefinition.settings> {
  readonly 'node.id': number;
  /** One line for each list from which unsupported entries were left out. */
  readonly remarks: readonly string[];
}

/** Checks the names, the values and their combinations. Throws a one-line `ConfigError`. */
export function parseCoordinatorConfig(input: ConfigInput): CoordinatorConfig {
  const parsed = coordinatorConfigDefinition.parse(input);
  const nodeId = parsed['node.id'];
  if (nodeId === undefined) throw new ConfigError('node.id', "'node.id' must be given");
  const config = { ...parsed, 'node.id': nodeId, remarks: coordinatorConfigDefinition.check(input).remarks };
  if (config['session.timeout.min.ms'] > config['session.timeout.max.ms']) {
    throw new ConfigError(
      'session.timeout.min.ms',
      "'session.timeout.min.ms' must not exceed 'session.timeout.max.ms'",
    );
  }
  if (config['heartbeat.interval.ms'] * 2 > config['election.timeout.ms']) {
    throw new ConfigError(
      'heartbeat.interval.ms',
      "'heartbeat.interval.ms' must be at most half of 'election.timeout.ms'",
    );
  }
  checkProtection(config);
  const members = initialMembers(config);
  if (members.some((member) => member.id === nodeId) === config.join) {
    const problem = config.join
      ? `names this node, ${nodeId}, although 'join' is true`
      : `does not name this node, ${nodeId}`;
    throw new ConfigError('members', `'members' ${problem}`);
  }
  return config;
}

const securityKeys = [
  'ssl.keystore.location',
  'ssl.keystore.key',
  'ssl.key.location',
  'ssl.truststore.location',
  'ssl.truststore.certificates',
  'coordinator.principals',
  'broker.principals',
  'operator.principals',
] as const;

/** Checks that security settings take effect and cannot be bypassed, and that brokers can connect. */
function checkProtection(config: CoordinatorConfig): void {
  const usesTls = config['security.protocol'] === 'SSL' || config['port.unification'];
  const securityKey = securityKeys.find((key) => config[key]);
  if (!usesTls && securityKey !== undefined) {
    const fix = 'set security.protocol=SSL, or port.unification=true while the cluster changes to TLS';
    throw new ConfigError(securityKey, `'${securityKey}' protects nothing, because no port uses TLS: ${fix}`);
  }
  if (usesTls) refuseOpenPorts(config, portsOf(config));
  if (!usesTls || config['broker.principals'] !== '') return;
  const fix = 'set it to the certificate subjects of the brokers, such as User:CN=broker-{id}';
  throw new ConfigError(
    'broker.principals',
    `'broker.principals' is missing, and with TLS no broker could connect: ${fix}`,
  );
}

/** The client port and the peer port, which have the same address and the same protection. */
export function portsOf(config: CoordinatorConfig): readonly Port[] {
  const isAuthenticated = config['security.protocol'] === 'SSL' && !config['port.unification'];
  const name = 'a coordinator with port.unification';
  const fix = 'set security.protocol=SSL and remove port.unification when all nodes use TLS';
  return [{ key: 'port.unification', name, host: config['listen.host'], isAuthenticated, fix }];
}

/** The initial members of the quorum. */
export function initialMembers(config: CoordinatorConfig): readonly QuorumMember[] {
  const members = config.members.map(parseMember);
  if (new Set(members.map((member) => member.id)).size !== members.length) {
    throw new ConfigError('members', "'members' lists a node twice");
  }
  if (members.length > 0) return members;
  const host = config['listen.host'] || 'localhost';
  return [
    {
      id: config['node.id'],
      peerAddress: `${host}:${config['peer.port']}`,
      clientAddress: `${host}:${config['client.port']}`,
      voter: true,
    },
  ];
}

function parseMember(text: string): QuorumMember {
  const match = /^(\d+)@(\[[^\]]+\]|[^:@\s]+):(\d{1,5}):(\d{1,5})$/.exec(text);
  if (match === null || Number(match[1]) < 1 || Number(match[3]) > portMax || Number(match[4]) > portMax) {
    throw new ConfigError('members', `'${text}' in 'members' must be id@host:peer-port:client-port`);
  }
  const [, id, host, peerPort, clientPort] = match;
  return { id: Number(id), peerAddress: `${host}:${peerPort}`, clientAddress: `${host}:${clientPort}`, voter: true };
}
