import { type Admin, Client, type NewAcl } from '@naru/client';

interface Input {
  readonly superUserAddress: string;
  readonly userAddress: string;
  /** `open` stands for `allow.everyone.if.no.acl.found=true`. */
  readonly mode: 'open' | 'closed';
}

const allow = { principal: 'User:ada', operation: 'all' } as const;
/** The ACLs of one resource. */
const rules: Readonly<Record<string, readonly NewAcl['entry'][]>> = {
  none: [],
  'other-user': [{ ...allow, principal: 'User:bob' }],
  allow: [allow],
  deny: [{ ...allow, permissionType: 'deny' }],
  'allow-but-not-delete': [allow, { principal: 'User:*', operation: 'delete', permissionType: 'deny' }],
};

const calls: Readonly<Record<string, (admin: Admin, name: string) => Promise<unknown>>> = {
  describeTopics: (admin, name) => admin.describeTopics([name]).orThrow(),
  describeConfigs: (admin, name) => admin.describeConfigs([{ type: 'topic', name }]).orThrow(),
  alterConfigs: (admin, name) =>
    admin.incrementalAlterConfigs([{ resource: { type: 'topic', name }, set: { 'retention.ms': -1 } }]).orThrow(),
  createTopics: (admin, name) => admin.createTopics([{ name: `${name}new` }], { validateOnly: true }).orThrow(),
  createPartitions: (admin, topic) => admin.createPartitions([{ topic, count: 2 }], { validateOnly: true }).orThrow(),
  deleteRecords: (admin, topic) => admin.deleteRecords([{ topic, partition: 0, beforeOffset: 0n }]).orThrow(),
  deleteTopics: (admin, name) => admin.deleteTopics([name]).orThrow(),
};

/** Makes each call with each combination of ACLs on the cluster and on a topic, in both protocols. */
export default async function observe({ superUserAddress, userAddress, mode }: Input): Promise<object> {
  await using superUser = new Client({ bootstrapServers: superUserAddress });
  const owner = superUser.admin();
  const sasl = { mechanism: 'plain', username: 'ada', password: 'secret' } as const;
  const observed: Record<string, string> = {};
  for (const protocol of ['naru', 'kafka'] as const) {
    await using user = new Client({ bootstrapServers: userAddress, protocol, sasl });
    for (const [onCluster, entries] of Object.entries(rules)) {
      const topics = Object.keys(rules).map((rule) => ({ rule, name: `${mode}.${protocol}.${onCluster}.${rule}.` }));
      await owner.createTopics(topics.map(({ name }) => ({ name, partitions: 1 }))).orThrow();
      const acls: NewAcl[] = entries.map((entry) => ({ pattern: { type: 'cluster', name: 'kafka-cluster' }, entry }));
      for (const { name, rule } of topics)
        for (const entry of rules[rule]!)
          acls.push({ pattern: { type: 'topic', name, patternType: 'prefixed' }, entry });
      await owner.createAcls(acls).orThrow();
      for (const [call, make] of Object.entries(calls)) {
        const outcomes = await Promise.allSettled(topics.map(({ name }) => make(user.admin(), name)));
        for (const [i, outcome] of outcomes.entries()) {
          const key = `${protocol} ${call} ${mode} cluster=${onCluster} topic=${topics[i]!.rule}`;
          observed[key] = outcome.status === 'fulfilled' ? 'allowed' : outcome.reason.name;
        }
      }
      await owner.deleteAcls([{}]).orThrow();
    }
  }
  return observed;
}
