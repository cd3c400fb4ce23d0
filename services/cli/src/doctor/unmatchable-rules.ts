import { type KnownUsers, userNameProblem } from '@naru/broker/validation';
import { type AclBinding, type Admin, type ClientQuota, KafkaError } from '@naru/client';
import { quoted } from '@naru/observability';
import { aclProblem } from '../acls/unmatchable.ts';
import { lacksAuthorizer } from '../apply/cluster-state.ts';
import { counted, type Examination, type Finding } from './finding.ts';

const namedMax = 20;

/** Finds the stored ACLs and quotas that can never match. Brokers refuse new ones, but earlier releases did not. */
export async function examineRules(admin: Admin): Promise<Examination> {
  const notChecked: string[] = [];
  const read = <T>(what: string, call: Promise<T[]>): Promise<T[]> =>
    call.catch((error: unknown) => {
      if (!(error instanceof KafkaError)) throw error;
      if (!lacksAuthorizer(error)) notChecked.push(`the ${what}: ${error.message}`);
      return [];
    });
  const [acls, quotas] = await Promise.all([
    read('ACLs', admin.describeAcls()),
    read('quotas', admin.describeClientQuotas()),
  ]);
  const findingsFor = (users: KnownUsers): Finding[] => [
    ...acls.flatMap((acl) => aclFinding(acl, users)).sort((a, b) => b.severity.localeCompare(a.severity)),
    ...quotas.flatMap((quota) => quotaFinding(quota, users)),
  ];
  if (findingsFor(new Set()).length === 0) return { seen: [], findings: [], notChecked };
  const users = await read('users', admin.describeUserScramCredentials());
  const findings = findingsFor(new Set(users.map(({ user }) => user)));
  const omitted = findings.splice(namedMax).length;
  if (omitted > 0) notChecked.push(`${counted(omitted, 'further rule')} that can never match: repair these first`);
  return { seen: [], findings, notChecked };
}

function aclFinding(acl: AclBinding, users: KnownUsers): Finding[] {
  const problem = aclProblem(acl, users);
  if (problem === undefined) return [];
  const { type, name, patternType } = acl.pattern;
  const { principal, host, operation, permissionType: kind } = acl.entry;
  const resource =
    type === 'cluster' ? '--cluster' : `--${type} ${quoted(name)} --resource-pattern-type ${patternType}`;
  const entry = `--${kind}-principal ${quoted(principal)} --${kind}-host ${quoted(host)} --operation ${operation}`;
  const rule = `${kind} ${JSON.stringify(principal)} from ${host} to ${operation} the ${patternType} ${type} ${JSON.stringify(name)}`;
  return [
    {
      severity: kind === 'deny' ? 'warning' : 'note',
      what: `an ACL can never match: ${rule}`,
      why: kind === 'deny' ? 'it protects nothing.' : 'it grants nothing.',
      remedy: `${problem} Add the intended ACL, and run naru acls --remove ${resource} ${entry}`,
    },
  ];
}

function quotaFinding({ entity: { user, clientId }, limits }: ClientQuota, users: KnownUsers): Finding[] {
  const problem = user && userNameProblem(user, users);
  if (!problem) return [];
  let client = '';
  if (clientId !== undefined) client = clientId === null ? ' --client-defaults' : ` --client ${quoted(clientId)}`;
  const removal = `--user ${quoted(user)}${client} --delete-config ${Object.keys(limits).join(',')}`;
  return [
    {
      severity: 'note',
      what: `a quota can never match: that of the user ${JSON.stringify(user)}${client && ` with${client}`}`,
      why: 'it limits nobody.',
      remedy: `${problem} Set the intended quota, and run naru configs --alter ${removal}`,
    },
  ];
}
