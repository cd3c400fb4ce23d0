import { apis, type RequestOf } from '@naru/kafka-protocol';
import type { Action, Choices } from './choices.ts';
import { anyAcl } from './session.ts';

type Acl = RequestOf<typeof apis.createAcls>['creations'][number];

export const aclTypes = { topic: 2, group: 3, cluster: 4, transactionalId: 5 } as const;
export const aclOperations = {
  all: 2,
  read: 3,
  write: 4,
  create: 5,
  delete: 6,
  alter: 7,
  describe: 8,
  describeConfigs: 10,
  alterConfigs: 11,
} as const;
const [literal, prefixed] = [3, 4];
export const denied = 2;
const allowed = 3;

const { read, write, create, alter, all, describe } = aclOperations;
const without = (...unused: number[]): number[] => Object.values(aclOperations).filter((one) => !unused.includes(one));
const operationsOn: Readonly<Record<(typeof aclTypes)[keyof typeof aclTypes], readonly number[]>> = {
  [aclTypes.topic]: without(),
  [aclTypes.group]: without(write, create, alter),
  [aclTypes.cluster]: without(read, write),
  [aclTypes.transactionalId]: [all, write, describe],
};

export function allow(user: string, operation: number, resourceType: number, resourceName = 'kafka-cluster'): Acl {
  return {
    resourceType,
    resourceName,
    resourcePatternType: literal,
    principal: `User:${user}`,
    host: '*',
    operation,
    permissionType: allowed,
  };
}

export function validAcl(choose: Choices): Acl {
  const topic = (): string => choose.topic().replace(/[^\w.-]|^$/g, '-');
  const [type, name] = choose.pick([
    [aclTypes.topic, topic()],
    [aclTypes.topic, topic()],
    [aclTypes.group, choose.group()],
    [aclTypes.group, choose.group()],
    [aclTypes.transactionalId, choose.session.name('payments')],
    [aclTypes.cluster, undefined],
  ] as const);
  const operation = choose.pick([aclOperations.all, aclOperations.read, ...Object.values(aclOperations)]);
  const acl = allow(choose.mostly(choose.pick(['alice', 'alice', 'bob']), '*'), operation, type, name);
  const patterns = [
    {},
    {},
    { resourceName: '*' },
    { resourceName: acl.resourceName.slice(0, 1), resourcePatternType: prefixed },
  ];
  const chosen = { ...acl, ...(name && choose.pick(patterns)), permissionType: choose.mostly(allowed, denied) };
  // Naru refuses an operation that no request needs on the type.
  return operationsOn[type].includes(operation) ? chosen : { ...chosen, operation: aclOperations.describe };
}

function aclFilter(choose: Choices): RequestOf<typeof apis.describeAcls> {
  const { resourceType, resourceName, principal, operation, permissionType } = validAcl(choose);
  const conditions = [
    { resourceTypeFilter: resourceType },
    { resourceNameFilter: resourceName, patternTypeFilter: 1 + choose.nextInt(4) },
    { principalFilter: principal },
    { hostFilter: choose.pick(['*', '127.0.0.2']) },
    { operation },
    { permissionType },
  ];
  return Object.assign({}, anyAcl, ...choose.some(conditions, 4));
}

const createAcls: Action = (choose) => {
  const mistakes = [{ resourceName: '' }, { principal: 'alice' }, { resourceType: aclTypes.cluster }];
  return choose.send(apis.createAcls, {
    creations: choose.list(() => ({ ...validAcl(choose), ...choose.mostly<Partial<Acl>>({}, ...mistakes) })),
  });
};

function quotaEntity(choose: Choices): { entityType: string; entityName: string | null }[] {
  const user = { entityType: 'user', entityName: choose.session.name(choose.pick(['carol', 'dave'])) };
  const client = { entityType: 'client-id', entityName: choose.session.name('app') };
  const usual = choose.pick([[user], [client], [user, client], [user, { ...client, entityName: null }]]);
  return choose.mostly(
    usual,
    [],
    [{ ...user, entityType: 'team' }],
    [user, { entityType: 'ip', entityName: null }],
    [{ ...user, entityName: '' }],
  );
}

const alterQuotas: Action = (choose) => {
  const entries = choose.list(() => ({
    entity: quotaEntity(choose),
    ops: choose.list(() => ({
      key: choose.mostly(
        choose.pick(['producer_byte_rate', 'consumer_byte_rate', 'request_percentage']),
        'speed',
        'connection_creation_rate',
      ),
      value: choose.mostly(1_000, 0, -1, 1.5),
      remove: choose.chance(0.25),
    })),
  }));
  return choose.send(apis.alterClientQuotas, { entries, validateOnly: choose.chance(0.2) });
};

const describeQuotas: Action = (choose) => {
  const components = quotaEntity(choose).map(({ entityType, entityName }) => {
    const matchType = choose.mostly(choose.nextInt(3), 5);
    return { entityType, matchType, match: choose.mostly(matchType === 0 ? entityName : null, entityName, null) };
  });
  return choose.send(apis.describeClientQuotas, { components, strict: choose.flag() });
};

function scramUser(choose: Choices): string {
  return choose.mostly(choose.session.name(choose.pick(['carol', 'dave', 'erin'])), '');
}

const alterCredentials: Action = (choose) => {
  const credentials = choose.list(() => ({
    name: scramUser(choose),
    mechanism: choose.mostly(1 + choose.nextInt(2), 0, 9),
  }));
  const deletions = credentials.splice(0, choose.pick([0, 0, 1]));
  const upsertions = credentials.map((one) => ({
    ...one,
    iterations: choose.mostly(4_096, 1, 20_000),
    salt: Buffer.from('salt'),
    saltedPassword: Buffer.alloc(one.mechanism === 2 ? 64 : 32, 1),
  }));
  return choose.send(apis.alterUserScramCredentials, { deletions, upsertions });
};

export const securityActions: readonly Action[] = [
  createAcls,
  (choose) => choose.send(apis.describeAcls, aclFilter(choose)),
  (choose) => choose.send(apis.deleteAcls, { filters: choose.list(() => aclFilter(choose)) }),
  alterQuotas,
  describeQuotas,
  alterCredentials,
  (choose) =>
    choose.send(apis.describeUserScramCredentials, {
      users: choose.mostly(
        choose.list(() => ({ name: scramUser(choose) })),
        null,
      ),
    }),
  (choose) =>
    choose.send(apis.describeCluster, {
      includeClusterAuthorizedOperations: choose.flag(),
      endpointType: choose.mostly(1, 2, 9),
    }),
  (choose) =>
    choose.send(apis.describeTransactions, {
      transactionalIds: choose.list(() => choose.mostly(choose.session.name('payments'), 'unknown', '')),
    }),
  (choose) =>
    choose.send(apis.listTransactions, {
      stateFilters: choose.pick([[], [], ['Ongoing'], ['Empty', 'Open']]),
      producerIdFilters: choose.mostly([], [999_999_999]),
      durationFilter: choose.mostly(-1, 3_600_000),
      transactionalIdPattern: choose.pick([null, '', 'pay.*', 'pay', '(']),
    }),
];
