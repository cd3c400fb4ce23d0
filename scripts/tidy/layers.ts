/**
 * The layers of the project: what the files of a folder may import. Anything that is not listed is not allowed.
 */
export interface Layer {
  /** Workspace packages, without their scope. */
  readonly packages: readonly string[];
  /**
   * Folders and files of the same service, relative to its `src`, besides the own folder; '.' for the layer of
   * `src` itself; 'anything' for a composition root.
   */
  readonly within?: readonly string[] | 'anything';
  /** Modules of Node besides the pure ones. */
  readonly node?: readonly string[] | 'anything';
  /** Libraries that the user installs. Only their types may be imported, which packing verifies. */
  readonly drivers?: readonly string[];
}

const sdkPackages = ['runtime', 'rpc', 'record', 'config', 'kafka-protocol'];
const sdkEntry: Layer = { packages: sdkPackages, within: 'anything' };
const belowClients = ['rules', 'serialization', 'diagnostics', 'cluster'];

function sdkLayer(...folders: readonly string[]): Layer {
  return { packages: sdkPackages, within: ['.', ...folders], node: ['node:async_hooks'] };
}

const streamsBasics = ['record.ts', 'errors.ts', 'duration.ts', 'awaitable.ts', 'option-checks.ts'];

/** Modules of Node that neither wait nor have side effects: every layer may import them. */
export const pureNodeModules = [
  'node:buffer',
  'node:util',
  'node:assert',
  'node:events',
  'node:string_decoder',
  'node:path',
  'node:diagnostics_channel',
];

/** The same for entries of packages. */
export const pureEntries = ['@naru/runtime/text', '@naru/runtime/units'];

/** Folder or file → its layer. A file belongs to the innermost entry of the list. */
export const layers: Readonly<Record<string, Layer>> = {
  'packages/runtime': { packages: [], drivers: ['@aws-sdk/client-s3'], node: 'anything' },
  'packages/rpc': { packages: ['runtime'], node: 'anything' },
  'packages/config': { packages: [] },
  'packages/observability': { packages: ['runtime'] },
  // The digests of crypto are pure.
  'packages/kafka-protocol': { packages: [], node: ['node:crypto'] },
  // The synchronous functions of zlib are pure.
  'packages/record': { packages: [], node: ['node:zlib', 'node:module', 'node:fs'] },
  // The edge of a node: signals, exit status, standard streams, files that its settings refer to.
  'packages/service-process': {
    packages: ['runtime', 'config', 'observability'],
    node: ['node:process', 'node:perf_hooks', 'node:fs', 'node:v8', 'node:os', 'node:worker_threads', 'node:inspector'],
  },
  // `isIP` of net and the compression of zlib are pure. The token file exists only with a real HTTP port.
  'packages/http': {
    packages: ['runtime', 'observability', 'config'],
    node: [
      'node:http',
      'node:https',
      'node:net',
      'node:tls',
      'node:stream',
      'node:zlib',
      'node:crypto',
      'node:fs',
      'node:os',
    ],
  },
  'packages/raft': { packages: ['runtime'] },
  'packages/coordinator-client': { packages: ['runtime', 'rpc', 'observability'] },

  // crc32 of zlib and the digests of crypto are pure.
  'services/coordinator/src/tree': { packages: ['runtime', 'rpc'], node: ['node:crypto', 'node:zlib'] },
  'services/coordinator/src/quorum': {
    packages: ['runtime', 'rpc', 'raft', 'observability', 'record'],
    node: ['node:zlib'],
  },
  'services/coordinator/src/listeners': {
    packages: ['runtime', 'rpc', 'observability', 'config'],
    within: ['tree', 'quorum'],
  },
  'services/coordinator/src': {
    packages: ['runtime', 'rpc', 'raft', 'config', 'observability', 'coordinator-client', 'http', 'service-process'],
    within: 'anything',
    node: ['node:process'],
  },

  'services/broker/src/memory': { packages: ['runtime'] },
  'services/broker/src/log': {
    within: ['memory'],
    packages: ['runtime', 'record', 'config', 'observability', 'kafka-protocol'],
    node: ['node:crypto'],
  },
  'services/broker/src/metadata': {
    packages: ['runtime', 'coordinator-client', 'config', 'observability', 'kafka-protocol'],
  },
  'services/broker/src/security': {
    packages: ['runtime', 'observability', 'config', 'kafka-protocol'],
    within: ['metadata', 'compile-pattern.ts'],
    // The address checks of net are pure.
    node: ['node:crypto', 'node:net'],
  },
  'services/broker/src/observability/timeline': { packages: [], within: ['metadata'] },
  'services/broker/src/config': {
    packages: ['config', 'observability', 'kafka-protocol'],
    within: ['metadata', 'log/log-config.ts'],
  },
  'services/broker/src/traffic': { packages: ['observability', 'kafka-protocol'] },
  'services/broker/src/replication/core': { packages: ['runtime'], within: ['metadata'] },
  'services/broker/src/replication': {
    packages: ['runtime', 'rpc', 'record', 'config', 'observability', 'kafka-protocol'],
    within: ['replication/core', 'backup-core', 'log', 'metadata', 'traffic'],
  },
  // crc32 of zlib and the digests of crypto are pure.
  'services/broker/src/backup-core': {
    packages: ['runtime', 'record'],
    within: ['metadata'],
    node: ['node:crypto', 'node:zlib'],
  },
  'services/broker/src/backup': {
    packages: ['runtime', 'rpc', 'record', 'coordinator-client', 'observability', 'kafka-protocol'],
    within: ['backup-core', 'replication', 'metadata', 'log'],
    node: ['node:crypto', 'node:zlib'],
  },
  'services/broker/src/controller/core': {
    packages: ['runtime', 'coordinator-client', 'config', 'kafka-protocol'],
    within: ['metadata', 'log/log-config.ts'],
  },
  'services/broker/src/controller': {
    packages: ['runtime', 'rpc', 'coordinator-client', 'config', 'observability', 'kafka-protocol'],
    within: ['controller/core', 'metadata', 'log/log-config.ts'],
  },
  'services/broker/src/state-topics': {
    packages: ['runtime', 'rpc', 'record', 'observability', 'kafka-protocol'],
    within: ['memory', 'replication', 'metadata', 'log'],
  },
  'services/broker/src/groups/records': {
    packages: ['kafka-protocol', 'record', 'runtime'],
    within: ['state-topics/record-codec.ts'],
  },
  'services/broker/src/groups/classic': { packages: ['kafka-protocol', 'runtime'], within: ['groups/records'] },
  'services/broker/src/groups/server-assigned': {
    packages: ['kafka-protocol', 'runtime'],
    within: ['groups/records', 'groups/classic', 'compile-pattern.ts'],
  },
  'services/broker/src/groups/migration': {
    packages: ['kafka-protocol'],
    within: ['groups/records', 'groups/classic', 'groups/server-assigned'],
  },
  'services/broker/src/groups/streams': {
    packages: ['kafka-protocol', 'runtime'],
    within: ['groups/records', 'groups/classic', 'groups/server-assigned'],
  },
  'services/broker/src/groups/share': {
    packages: ['kafka-protocol', 'rpc', 'runtime'],
    within: ['groups/records', 'groups/server-assigned', 'groups/streams/content-hash.ts'],
  },
  'services/broker/src/groups': {
    packages: ['runtime', 'rpc', 'record', 'observability', 'kafka-protocol'],
    within: ['memory', 'groups', 'state-topics', 'replication', 'metadata', 'log'],
  },
  'services/broker/src/transactions/core': { packages: ['kafka-protocol'] },
  'services/broker/src/transactions/records': {
    packages: ['kafka-protocol'],
    within: ['transactions/core', 'state-topics/record-codec.ts'],
  },
  'services/broker/src/transactions': {
    packages: ['runtime', 'rpc', 'record', 'observability', 'kafka-protocol'],
    within: ['memory', 'transactions', 'state-topics', 'replication', 'metadata', 'log'],
  },
  'services/broker/src/shares/core': {
    packages: ['runtime', 'rpc', 'kafka-protocol'],
    within: ['groups/records/dead-job-page.ts', 'groups/records/range-bitmap.ts'],
  },
  'services/broker/src/shares': {
    packages: ['runtime', 'rpc', 'record', 'observability', 'kafka-protocol'],
    within: [
      'shares',
      'state-topics',
      'replication',
      'metadata',
      'log',
      'memory',
      'groups/coordinator/offsets-topic.ts',
      'groups/share/share-settings.ts',
    ],
  },
  'services/broker/src/schedules': {
    packages: ['runtime', 'rpc', 'record', 'observability', 'kafka-protocol'],
    within: ['schedules', 'memory', 'state-topics', 'replication', 'controller/core', 'metadata', 'log', 'security'],
    node: ['node:crypto'],
  },
  'services/broker/src/requests': {
    packages: ['runtime', 'rpc', 'record', 'config', 'observability', 'kafka-protocol', 'coordinator-client'],
    within: [
      'memory',
      'backup',
      'groups',
      'schedules',
      'shares',
      'transactions',
      'state-topics',
      'replication',
      'controller',
      'metadata',
      'log',
      'traffic',
      'security',
      'config/data-directories.ts',
      'config/generated/kafka-settings.ts',
      'config/group-bounds.ts',
      'config/unsupported-settings.ts',
      'config/settings/share-group-settings.ts',
      'config/settings/streams-group-settings.ts',
    ],
  },
  'services/broker/src/operations': {
    packages: ['runtime', 'http', 'observability'],
    within: ['requests', 'controller', 'metadata'],
  },
  'services/broker/src/listeners': {
    packages: ['runtime', 'rpc', 'observability', 'kafka-protocol', 'config'],
    within: ['requests', 'traffic', 'security', 'shares/core'],
  },
  'services/broker/src': {
    packages: [
      'runtime',
      'rpc',
      'record',
      'config',
      'observability',
      'kafka-protocol',
      'coordinator-client',
      'http',
      'console',
      'service-process',
    ],
    within: 'anything',
    node: ['node:process'],
  },

  // The SDK, from the bottom up. The files beside its folders are the lowest layer, except for the entries.
  'services/client/src': sdkLayer(),
  'services/client/src/rules': sdkLayer(),
  'services/client/src/serialization': sdkLayer('rules'),
  'services/client/src/diagnostics': sdkLayer(),
  'services/client/src/opentelemetry': sdkLayer('diagnostics'),
  'services/client/src/authentication': sdkLayer(),
  'services/client/src/kafka': sdkLayer('authentication'),
  'services/client/src/cluster': sdkLayer('authentication', 'kafka'),
  'services/client/src/schedules': sdkLayer('cluster'),
  'services/client/src/producer': sdkLayer(...belowClients, 'kafka', 'schedules'),
  'services/client/src/consumer': sdkLayer(...belowClients, 'producer'),
  'services/client/src/worker': sdkLayer(...belowClients, 'consumer'),
  'services/client/src/admin': sdkLayer('cluster', 'kafka', 'schedules', 'consumer'),
  'services/client/src/client.ts': sdkEntry,
  'services/client/src/index.ts': sdkEntry,
  'services/client/src/internal.ts': sdkEntry,
  'services/client/src/files': {
    packages: ['config'],
    within: ['errors.ts', 'logger.ts'],
    node: ['node:fs', 'node:process'],
  },
  // Kafka Streams. Only tasks know of topics and queues; the operators are pure.
  'services/streams/src/serialization': { packages: ['client'], within: ['record.ts', 'duration.ts', 'awaitable.ts'] },
  'services/streams/src/stores/engine': {
    packages: ['runtime'],
    within: ['stores/rows.ts'],
    node: ['node:fs', 'node:sqlite', 'node:process'],
  },
  'services/streams/src/stores': {
    packages: ['client'],
    within: [...streamsBasics, 'serialization', 'stores/engine'],
  },
  'services/streams/src/queries': {
    packages: ['client', 'runtime'],
    within: ['record.ts', 'serialization', 'stores'],
    node: ['node:http'],
  },
  'services/streams/src/topology': {
    packages: ['client', 'runtime'],
    within: [...streamsBasics, 'serialization', 'stores'],
  },
  'services/streams/src/operators': {
    packages: [],
    within: ['record.ts', 'awaitable.ts', 'deep-copy.ts', 'serialization', 'stores', 'topology'],
  },
  'services/streams/src/dsl': {
    packages: ['client'],
    within: [...streamsBasics, 'serialization', 'stores', 'operators', 'topology'],
  },
  'services/streams/src/earlier': { packages: [], within: ['topology'] },
  'services/streams/src/tasks': {
    packages: ['client', 'runtime'],
    within: [...streamsBasics, 'serialization', 'stores', 'topology', 'earlier'],
    node: ['node:async_hooks'],
  },
  'services/streams/src/threads': {
    packages: ['client', 'runtime'],
    within: 'anything',
    node: ['node:worker_threads'],
  },
  'services/streams/src': {
    packages: ['client', 'runtime', 'config', 'kafka-protocol'],
    within: 'anything',
    node: ['node:os', 'node:process'],
  },
  // Kafka Connect. Converters and transforms are pure, and connectors use only the interface that users have.
  'services/connect/src/api': { packages: ['client', 'config', 'runtime'], within: ['data'] },
  'services/connect/src/data': { packages: ['config'], within: ['api'] },
  'services/connect/src/transforms': { packages: ['config'], within: ['api', 'data'] },
  'services/connect/src/converters': { packages: ['client', 'config', 'schema-registry'], within: ['api', 'data'] },
  'services/connect/src/connectors': {
    packages: ['client', 'config', 'runtime', 'http', 'record'],
    within: ['api', 'data', 'converters', 'earlier'],
    drivers: ['@aws-sdk/client-s3', 'hyparquet-writer', 'ioredis', 'mysql2', 'pg'],
    node: 'anything',
  },
  'services/connect/src': {
    packages: ['client', 'config', 'runtime', 'http', 'observability', 'service-process'],
    within: 'anything',
    node: 'anything',
  },
  'services/schema-registry/src': {
    packages: ['client', 'config', 'runtime', 'http', 'observability', 'service-process'],
    within: 'anything',
    node: 'anything',
  },
  // Builds its page in a child process when it runs from its sources. The digests of crypto are pure.
  'services/console/src': {
    packages: ['client', 'http', 'runtime', 'record', 'kafka-protocol', 'schema-registry'],
    within: 'anything',
    node: ['node:child_process', 'node:process', 'node:crypto', 'node:vm', 'node:zlib'],
  },
  // Runs in a browser.
  'services/console/src/page': { packages: [], within: ['api', 'api-types.ts'] },
  // A cluster in the calling process, for tests of applications.
  'services/testing/src': {
    packages: ['runtime', 'observability', 'broker', 'coordinator'],
    node: ['node:fs/promises', 'node:os'],
  },
  // The command line is an edge: it starts processes, reads terminals and files.
  'services/cli/src': {
    packages: [
      'runtime',
      'rpc',
      'config',
      'observability',
      'client',
      'coordinator-client',
      'kafka-protocol',
      'record',
      'broker',
      'coordinator',
      'connect',
      'schema-registry',
    ],
    within: 'anything',
    node: 'anything',
  },
};

/**
 * Time, timers and randomness. Only the edges may call them; everything else takes them from its runtime, so that tests
 * and the simulation decide them.
 */
export const ambientCalls =
  /\b(?:Date\.now|new Date\(\s*\)|Math\.random|performance\.now|process\.hrtime|crypto\.random\w+|randomUUID|setTimeout|setInterval|setImmediate|process\.nextTick|AbortSignal\.timeout)\b/;

/** The edges. */
export const ambientAllowed = [
  'packages/runtime/',
  // Its thread has no runtime, and must keep time while the main thread cannot.
  'packages/service-process/src/freeze-watch.ts',
  // The timeout of a real socket. The simulation has no HTTP.
  'packages/http/src/optional-tls.ts',
  'packages/rpc/src/http2/',
  'packages/rpc/src/wire/',
  'services/cli/',
  'services/connect/src/connectors/',
  'services/console/src/page/',
  'bench/',
  'scripts/',
  'tests/',
];
