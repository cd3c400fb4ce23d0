import { errorCodes } from '@naru/kafka-protocol';
import { type access, permissionMethods } from '@naru/rpc';
import { type Refusal, refuse } from '../../controller/core/refusal.ts';
import { clusterName, operations, type ResourceType } from '../../metadata/acl.ts';
import { theCluster } from '../authorization/access.ts';
import { errorFields, wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { largeCost } from '../limits/request-costs.ts';

const nobody: access.DescribePermissionsResponse = {
  errorCode: errorCodes.NONE,
  errorMessage: '',
  principal: '',
  clusterOperations: [],
  topics: [],
};

const refused = (refusal: Refusal): access.DescribePermissionsResponse => ({ ...nobody, ...errorFields(refusal) });

/** With Describe on the cluster, the caller can already read all ACLs. It gains none of the user's permissions. */
export const describePermissionsApi = defineApi(permissionMethods.describePermissions, {
  cost: largeCost,
  rule: wholeRequest([need('describe', 'cluster')], () => theCluster, refused),
  audit: 'none',
  handle: async ({ authorizer, signIn, scheduler }, { user, password, token, host, topics }, caller) => {
    if (signIn === undefined) {
      return refused(
        refuse('SECURITY_DISABLED', "Users cannot sign in: name a SASL listener in 'console.listener.name'."),
      );
    }
    const principal = await signIn(token === '' ? { user, password } : { token }, host, caller);
    if (principal === undefined) return nobody;
    const visitor = { principal, host, listener: 'REST' };
    const allowed = (type: ResourceType, name: string): string[] =>
      operations.filter((operation) => authorizer.allows(visitor, operation, type, name));
    return {
      ...nobody,
      principal,
      clusterOperations: allowed('cluster', clusterName),
      topics: await scheduler.collect(topics, (topic) => ({ operations: allowed('topic', topic) })),
    };
  },
});
