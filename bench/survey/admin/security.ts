import type { Admin, NewAcl } from '@naru/client';
import { type Case, type Cases, fewerSizes } from './case.ts';
import { atLeast, must, times } from './lists.ts';

const aclOf = (name: string): NewAcl => ({
  pattern: { type: 'topic', name },
  entry: { principal: `User:${name}`, operation: 'read' },
});
const passwordOf = (user: string) => ({ user, mechanism: 'SCRAM-SHA-256' as const, password: user });
const quotaOf = (clientId: string, rate: number) => ({ entity: { clientId }, set: { producer_byte_rate: rate } });

const listing = (
  input: string,
  create: (admin: Admin, names: string[]) => Promise<unknown>,
  list: (admin: Admin) => Promise<readonly unknown[]>,
): Case => ({
  input,
  async setUp(site, size) {
    await site.population(input, size, (names) => create(site.admin, names));
    const execute = (): Promise<void> => atLeast(size, list(site.admin));
    await site.eventually(execute);
    return { execute };
  },
});

const aclChange = (method: 'createAcls' | 'deleteAcls'): Case => ({
  input: 'ACLs',
  setUp(site, size) {
    const acls = times(size, () => aclOf(site.name('passing')));
    const create = (): Promise<void> => atLeast(size, site.admin.createAcls(acls));
    const remove = async () => (await site.admin.deleteAcls(acls)).flatMap((deleted) => deleted.acls);
    if (method === 'createAcls') return { prepare: remove, execute: create, end: remove };
    return { prepare: create, execute: () => atLeast(size, remove()) };
  },
});

export const securityCases: Cases = {
  describeAcls: listing(
    'ACLs',
    (admin, names) => admin.createAcls(names.map(aclOf)),
    (admin) => admin.describeAcls(),
  ),
  createAcls: aclChange('createAcls'),
  deleteAcls: aclChange('deleteAcls'),
  describeUserScramCredentials: listing(
    'users',
    (admin, names) => admin.alterUserScramCredentials(names.map(passwordOf)),
    (admin) => admin.describeUserScramCredentials(),
  ),
  alterUserScramCredentials: {
    input: 'users',
    sizes: fewerSizes,
    setUp(site, size) {
      const changes = times(size, () => passwordOf(site.name('user')));
      return { execute: () => atLeast(size, site.admin.alterUserScramCredentials(changes)) };
    },
  },
  describeClientQuotas: listing(
    'quotas',
    (admin, names) => admin.alterClientQuotas(names.map((name) => quotaOf(name, 1e6))),
    (admin) => admin.describeClientQuotas(),
  ),
  alterClientQuotas: {
    input: 'quotas',
    setUp(site, size) {
      const names = times(size, () => site.name('client'));
      const changes = () => names.map((name) => quotaOf(name, 1e6 + Math.floor(site.random() * 1e9)));
      return { execute: () => atLeast(size, site.admin.alterClientQuotas(changes())) };
    },
  },
  describePermissions: {
    input: 'topics',
    needs: 'equipment',
    async setUp(site, size) {
      const credentials = passwordOf(site.name('user'));
      await site.admin.alterUserScramCredentials([credentials, { ...credentials, mechanism: 'SCRAM-SHA-512' }]);
      const query = { credentials, host: '127.0.0.1', topics: times(size, () => site.name('topic')) };
      const execute = async (): Promise<void> =>
        must((await site.admin.describePermissions(query))?.topics.size === size, 'the permissions of each topic');
      await site.eventually(execute);
      return { execute };
    },
  },
};
