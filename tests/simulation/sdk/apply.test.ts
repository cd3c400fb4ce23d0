// Tests `naru apply` and `naru export` against simulated brokers.
import { type Admin, Client } from '@naru/client';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { type ApplyOptions, applyFile, type Result } from '../../../services/cli/src/apply/apply.ts';
import { parseClusterFile } from '../../../services/cli/src/apply/cluster-file.ts';
import { exportCluster } from '../../../services/cli/src/apply/export.ts';
import { loginsOf } from '../../../services/cli/src/apply/logins.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

const brokerConfig = {
  'default.replication.factor': 1,
  listeners: 'PLAINTEXT://b1:9092,SASL_PLAINTEXT://b1:9093',
  'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS;User:admin',
  'allow.everyone.if.no.acl.found': true,
};

interface Stage {
  apply(text: string, options?: Partial<ApplyOptions> & { user?: string; failingCall?: number }): Promise<Result>;
  exported(): Promise<string>;
  readonly client: Client;
}

/** The cluster has the super user `admin` and the user `ops`. The name in `passwordEnv` serves as the password. */
async function withCluster<T>(work: (stage: Stage) => Promise<T>, protocol: 'naru' | 'kafka' = 'naru'): Promise<T> {
  const cluster = await SimulatedCluster.start({ seed: 1, brokers: 1, coordinators: 1, brokerConfig });
  const common = { runtime: cluster.client.runtime, protocol, logger: false } as const;
  const client = new Client({ ...common, bootstrapServers: 'b1:9092' });
  const root = client.admin();
  const users = ['admin', 'ops'].map((user) => ({ user, mechanism: 'SCRAM-SHA-512' as const, password: 'secret' }));
  await cluster.sim.complete(root.alterUserScramCredentials(users).orThrow());
  const apply: Stage['apply'] = async (text, { user = 'admin', failingCall = -1, ...options } = {}) => {
    const settings = {
      ...common,
      'bootstrap.servers': 'b1:9093',
      'security.protocol': 'SASL_PLAINTEXT',
      'sasl.mechanism': 'SCRAM-SHA-512',
      'sasl.jaas.config': `org.apache.kafka.common.security.scram.ScramLoginModule required username="${user}" password="secret";`,
    } as const;
    let changingCalls = 0;
    // Each call has its own connection, as after a broker's restart. The failing call loses its response.
    const call = async (name: string, ...args: { validateOnly?: boolean }[]): Promise<unknown> => {
      const own = new Client(settings);
      const admin = own.admin();
      const called = Reflect.get(admin, name).apply(admin, args);
      const result = await (called.settled?.() ?? called).finally(() => own.close());
      if (!name.startsWith('describe') && !args[1]?.validateOnly && changingCalls++ === failingCall)
        throw new Error('lost');
      return result;
    };
    const method =
      (name: string) =>
      (...args: never[]) => {
        const result = call(name, ...args);
        return Object.assign(result, { settled: () => result });
      };
    const admin = new Proxy({} as Admin, { get: (_, name: string) => method(name) });
    return applyFile(
      user === 'ANONYMOUS' ? root : admin,
      loginsOf(settings),
      parseClusterFile(text, (_, source) => source?.name ?? 'secret'),
      { runtime: common.runtime, signal: new AbortController().signal, timeoutMs: 15_000, ...options },
    );
  };
  return cluster.sim.complete(work({ apply, client, exported: async () => (await exportCluster(root, {})).text }));
}

const names = fc.oneof(
  fc.constantFrom('null', '*', '1e3', 'CN=a, O=b', '“a”', 'a\nb', ' #', '<<'),
  fc.string({ unit: 'grapheme', minLength: 1 }),
);
const some = <T>(item: fc.Arbitrary<T>, selector: (item: T) => unknown): fc.Arbitrary<T[]> =>
  fc.uniqueArray(item, { selector, minLength: 1, maxLength: 3 });
const topic = fc.record({
  name: fc.constantFrom('orders', '007', 'no', 'null', '1.10', '-', '__proto__'),
  partitions: fc.integer({ min: 1, max: 3 }),
  replicationFactor: fc.constant(1),
  configs: fc.record(
    {
      'retention.ms': fc.constantFrom(-1, 604_800_000, '9223372036854775807'),
      'cleanup.policy': fc.constantFrom('', 'compact', 'delete,compact'),
      'min.cleanable.dirty.ratio': fc.constantFrom(0.25, 1),
      preallocate: fc.boolean(),
    },
    { requiredKeys: ['retention.ms'] },
  ),
});
const user = fc.record({
  name: names,
  mechanism: fc.constant('SCRAM-SHA-512'),
  iterations: fc.constantFrom(4096, 4097),
});
const acl = fc.record(
  {
    principal: names.map((name) => `User:${name}`),
    group: names,
    operations: fc.subarray(['all', 'describe-configs', 'read'], { minLength: 1 }),
    patternType: fc.constant('prefixed'),
    permission: fc.constant('deny'),
    host: fc.constantFrom('0:0:0:0:0:0:0:1', '10.0.0.0/8'),
  },
  { requiredKeys: ['principal', 'group', 'operations'] },
);
const quota = fc.record(
  { user: fc.option(names), clientId: fc.option(names), producer_byte_rate: fc.integer({ min: 1 }) },
  { requiredKeys: ['user', 'producer_byte_rate'] },
);
const files = fc.record({
  topics: some(topic, ({ name }) => name),
  users: some(user, ({ name }) => name),
  acls: some(acl, ({ group }) => group),
  quotas: some(quota, (one) => one.user),
});

const applied = { outcome: 'applied', mistakes: [] };
const unchanged = { ...applied, changes: [] };
const textsOf = ({ changes }: Result): string[] => changes.map(({ sign, text }) => `${sign} ${text}`);

test(
  'a file can be applied again, and its export gives the same cluster, also after an interruption',
  () =>
    fc.assert(
      fc.asyncProperty(files, fc.integer({ min: 1, max: 4 }), async (file, failingCall) => {
        const text = JSON.stringify(file);
        const first = await withCluster(async ({ apply, exported }) => {
          const empty = await exported();
          const { changes } = await apply(text, { 'dry-run': true });
          expect(await exported()).toBe(empty);
          expect(await apply(text)).toMatchObject({ ...applied, changes });
          expect(await apply(text)).toMatchObject(unchanged);
          expect(await apply(await exported())).toMatchObject({ ...unchanged, extras: [] });
          return exported();
        });
        for (const [section, entries] of Object.entries(file))
          expect(parse(first)[section]).toEqual(expect.arrayContaining<object>(entries));
        await withCluster(async ({ apply, exported }) => {
          expect(await apply(first, { failingCall })).toMatchObject({ outcome: 'interrupted' });
          expect(await apply(first)).toMatchObject(applied);
          expect(await exported()).toBe(first);
        }, 'kafka');
      }),
      { numRuns: 2, endOnFailure: true },
    ),
  120_000,
);

const wrongLines = [
  'topics: {name: kept, partitions: 1}',
  'topics: {name: kept, partitions: 3}',
  'topics: {name: kept, replicationFactor: 2}',
  'topics: {name: kept, configs: {retention.ms: 1000}}',
  'topics: {name: kept, configs: {cleanup.policy: compact}}',
  'topics: {name: kept, configs: {remote.storage.enable: true}}',
  'topics: {name: new, replicationFactor: 2}',
  'topics: {name: __consumer_offsets}',
  `users: {name: ${'a'.repeat(1_020)}}`,
  'acls: {principal: User:a, topic: a, operations: read, host: localhost}',
  'quotas: {ip: 10.0.0.1, producer_byte_rate: 1}',
];

test(
  'a file with one mistaken or refused line changes nothing',
  () =>
    fc.assert(
      fc.asyncProperty(files, (file) =>
        withCluster(async ({ apply, exported }) => {
          await apply('topics: {name: kept, partitions: 2}');
          const before = await exported();
          for (const wrong of wrongLines) {
            const text = `${stringify(file, { defaultStringType: 'QUOTE_DOUBLE' })}---\n${wrong}`;
            const { outcome, mistakes } = await apply(text);
            expect([outcome, ...mistakes.map(({ line }) => line)], wrong).toEqual(['refused', text.split('\n').length]);
            expect(await exported()).toBe(before);
          }
        }),
      ),
      { numRuns: 1, endOnFailure: true },
    ),
  120_000,
);

test('seven days in place of the default need the flag if they remove records that a group has not read', () =>
  withCluster(async ({ apply, client }) => {
    await apply('topics: [{name: a, partitions: 1}, {name: b, partitions: 1}]');
    await client.producer().send({ topic: 'a', value: 'imported', timestamp: 1 });
    await client
      .admin()
      .alterGroupOffsets('g', [{ topic: 'a', partition: 0, offset: 0n }])
      .orThrow();
    const set = async (name: string, flags = {}) => {
      const text = `topics: {name: ${name}, configs: {retention.ms: 604800000}}`;
      return (await apply(text, { user: 'ANONYMOUS', ...flags })).outcome;
    };
    expect(await set('b')).toBe('applied');
    expect(await set('a')).toBe('refused');
    expect(await set('a', { 'allow-data-loss': true })).toBe('applied');
  }));

test('each flag allows only its own changes, and everything beyond the file is kept and listed', () =>
  withCluster(async ({ apply }) => {
    await apply(`
      topics: [{name: a, partitions: 1, configs: {segment.ms: 5000}}, name: b]
      acls: {principal: User:a, topic: b, operations: read}
      quotas: {user: a, producer_byte_rate: 1, consumer_byte_rate: 2}`);
    const text = `
      topics: {name: a, partitions: 2, configs: {retention.ms: 1}}
      quotas: [{user: a, producer_byte_rate: 3}, {ip: '0:0::1', connection_creation_rate: 9}]`;
    expect((await apply(text, { 'allow-data-loss': true })).outcome).toBe('refused');
    expect((await apply(text, { 'allow-more-partitions': true })).outcome).toBe('refused');
    expect(await apply(text, { 'allow-data-loss': true, 'allow-more-partitions': true })).toMatchObject(applied);
    expect(await apply(text)).toEqual({
      ...unchanged,
      warnings: [],
      extras: [
        'topic a: segment.ms=5000',
        'topic b',
        'user admin (SCRAM-SHA-512)',
        'user ops (SCRAM-SHA-512)',
        'quota of user a: consumer_byte_rate=2',
        'ACL allow User:a read on topic b',
      ],
    });
  }));

test.each(['naru', 'kafka'] as const)('a password is set if it differs or cannot be compared (%s)', (protocol) =>
  withCluster(async ({ apply }) => {
    const text = `users: [{name: ops, passwordEnv: ' ä"\\\t; '}, {name: ops, mechanism: SCRAM-SHA-256}]`;
    expect(textsOf(await apply(text))).toEqual(['~ user ops (SCRAM-SHA-512): password', '+ user ops (SCRAM-SHA-256)']);
    expect(textsOf(await apply(text))).toEqual([expect.stringMatching(/^= user ops \(SCRAM-SHA-256\)/)]);
  }, protocol),
);

const manyAcls = Array.from({ length: 150 }, (_, i) => `- {principal: User:a, group: g${i}, operations: read}`);
const others = `topics: {name: a}\nusers: {name: a}\nquotas: {user: a, producer_byte_rate: 1}\nacls:\n${manyAcls.join('\n')}`;
const ownPassword = 'users: {name: ops, passwordEnv: other}';
const firstAcl = 'acls: {principal: User:a, cluster: kafka-cluster, operations: describe}';

test.each([
  ownPassword,
  firstAcl,
  'acls: {principal: User:ops, cluster: kafka-cluster, operations: all, permission: deny}',
])('a file that locks its user out is applied completely: %s', (first) =>
  withCluster(async ({ apply }) => {
    const text = `${first}\n---\n${others}`;
    expect(await apply(text, { user: 'ops' })).toMatchObject(applied);
    expect(await apply(text)).toMatchObject(unchanged);
  }),
);

test('a file that its user could apply only in part changes nothing', () =>
  withCluster(async ({ apply, exported }) => {
    expect((await apply(`${ownPassword}\n${firstAcl}`, { user: 'ops' })).mistakes[0]?.message).toContain('two runs');
    await apply('acls: {principal: User:ops, cluster: kafka-cluster, operations: [create, describe, alter-configs]}');
    const before = await exported();
    expect((await apply(others, { user: 'ops' })).outcome).toBe('refused');
    expect(await exported()).toBe(before);
  }));

test('a file with only topics needs no permission on the cluster', () =>
  withCluster(async ({ apply }) => {
    await apply(firstAcl);
    expect(await apply('topics: {name: a}', { user: 'ops' })).toMatchObject(applied);
  }));

const denial = { principal: 'User:ops', operations: 'all', permission: 'deny' };
const limit = { producer_byte_rate: 1 };
/** Each entry with the fields that its warning suggests, or with undefined if it needs no warning. */
const spellings: readonly (readonly [object, object | undefined])[] = [
  [{ topic: 'a', principal: 'User:sh*' }, { principal: 'User:*' }],
  [{ topic: 'b', principal: 'User: shop' }, { principal: 'User:shop' }],
  [{ topic: 'c', principal: 'User:User:shop' }, { principal: 'User:shop' }],
  [{ topic: 'd', principal: 'User:CN=*.example.com, O=a' }, undefined],
  ...['topic', 'group', 'transactionalId'].flatMap((key): [object, object | undefined][] => [
    [{ [key]: 'billing-*' }, { [key]: 'billing-', patternType: 'prefixed' }],
    [{ [key]: '^shop-.*' }, { [key]: 'shop-', patternType: 'prefixed' }],
    [
      { [key]: 'shop.*', patternType: 'prefixed' },
      { [key]: 'shop.', patternType: 'prefixed' },
    ],
    [{ [key]: '.*' }, { [key]: '*', patternType: 'literal' }],
    [{ [key]: 'shop ' }, { [key]: 'shop' }],
    [{ [key]: '*' }, undefined],
  ]),
  [{ user: 'User:shop' }, { user: 'shop' }],
  [{ clientId: 'User:shop' }, undefined],
  ...['user', 'clientId'].flatMap((key) =>
    ['*', '<default>', 'sh*'].map((name) => [{ [key]: name }, { [key]: null }] as const),
  ),
];

test('a name that looks like a pattern is refused or has a warning in every run, and the suggested spelling has none', () =>
  withCluster(async ({ apply }) => {
    const warningOf = async (entry: object): Promise<string | undefined> => {
      const isQuota = 'user' in entry || 'clientId' in entry;
      const file = isQuota ? { quotas: { ...limit, ...entry } } : { acls: { ...denial, ...entry } };
      const result = await apply(JSON.stringify(file), { user: 'ANONYMOUS' });
      const texts = [...textsOf(result), ...result.mistakes.map(({ message }) => message)].join();
      const isRefused = /"(topic":"(?!\*?")[^"]*[* ]|user":"(User:|\*|<)|principal":"User:( |User:))/.test(
        JSON.stringify(entry),
      );
      expect(result.outcome, texts).toBe(isRefused ? 'refused' : 'applied');
      return /\(warning: (.*)\)/.exec(texts)?.[1] ?? result.warnings[0]?.value;
    };
    for (const [entry, expected] of spellings) {
      const warning = await warningOf(entry);
      const suggested = warning && parse(warning.replace(/.*write /, '').replace(' and ', '\n'));
      expect(suggested, warning).toEqual(expected);
      expect(await warningOf(entry)).toBe(warning);
      expect(await warningOf({ ...entry, ...suggested })).toBeUndefined();
    }
  }));
