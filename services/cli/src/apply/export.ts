import type { AclBinding, Admin } from '@naru/client';
import { groupBy } from '@naru/runtime';
import { Document, isScalar, Scalar, visit } from 'yaml';
import type { Bootstrap } from '../bootstrap.ts';
import { CommandError } from '../command.ts';
import { aclText, quotaText, resourceKeys, userText } from './cluster-file.ts';
import { isOwnSetting, lacksAuthorizer, readTopics, readUsers, withSettings } from './cluster-state.ts';
import { replicationDifference, replicationRemedy } from './replication.ts';
import { canonicalValue } from './setting-changes.ts';

/** Returns a file for `naru apply`. It is sorted, so that equal clusters give equal files. */
export async function exportCluster(
  admin: Admin,
  connection: Bootstrap,
): Promise<{ text: string; warnings: string[] }> {
  const warnings: string[] = [];
  const topics: object[] = [];
  for await (const [topic, { entries, error }] of withSettings(admin, await readTopics(admin))) {
    const { name, replicaCounts } = topic;
    if (error !== undefined) throw new CommandError(`cannot read the settings of the topic ${name}: ${error.message}`);
    const own = entries
      .filter(isOwnSetting)
      .map((entry) => [entry.name, typed(canonicalValue(entry.name, entry.value ?? ''))] as const);
    const configs = own.length === 0 ? undefined : sortedFields(own);
    // No partition of a copy has fewer replicas than the original.
    const factor = Math.max(...new Set(replicaCounts));
    const difference = replicationDifference(topic, factor);
    if (difference !== undefined) warnings.push(`${difference}; ${replicationRemedy(topic, factor, connection)}`);
    const replicationFactor = Object.assign(new Scalar(factor), { comment: difference && ` ${difference}` });
    topics.push({ name, partitions: replicaCounts.length, replicationFactor, configs });
  }
  const acls = await admin
    .describeAcls()
    .catch((error: unknown) => (lacksAuthorizer(error) ? [] : Promise.reject(error)));
  const quotas = sorted(await admin.describeClientQuotas(), ({ entity }) => quotaText(entity));
  const content = {
    topics,
    users: sorted(await readUsers(admin), userText),
    acls: aclEntries(acls),
    quotas: quotas.map(({ entity: { user, clientId, ip }, limits }) => ({
      user,
      clientId,
      ip,
      ...sortedFields(Object.entries(limits)),
    })),
  };
  // Ansible and Kubernetes read YAML 1.1, in which a topic named `no` needs quotes.
  const document = new Document(content, { compat: 'yaml-1.1', aliasDuplicateObjects: false });
  visit(document, {
    Seq: (_, node) => {
      node.flow = node.items.every(isScalar);
    },
    Scalar: (_, node) => {
      if (/[^ -~]/.test(String(node.value))) node.type = 'QUOTE_DOUBLE';
    },
  });
  const text = document.toString({ lineWidth: 0, flowCollectionPadding: false, doubleQuotedAsJSON: true });
  return { text, warnings };
}

function aclEntries(acls: readonly AclBinding[]): object[] {
  const groups = groupBy(acls, ({ pattern, entry }) => aclText({ pattern, entry: { ...entry, operation: 'all' } }));
  return sorted([...groups], ([key]) => key).map(([, group]) => {
    const { pattern, entry } = group[0] as AclBinding;
    return {
      principal: entry.principal,
      [resourceKeys[pattern.type]]: pattern.name,
      patternType: pattern.patternType === 'literal' ? undefined : pattern.patternType,
      operations: group.map((one) => one.entry.operation).sort(),
      permission: entry.permissionType === 'allow' ? undefined : entry.permissionType,
      host: entry.host === '*' ? undefined : entry.host,
    };
  });
}

/** Avoids quotes around numbers and booleans, unless their text would change. */
function typed(text: string): string | number | boolean {
  if (text === 'true' || text === 'false') return text === 'true';
  return String(Number(text)) === text ? Number(text) : text;
}

function sortedFields(fields: readonly (readonly [string, unknown])[]): object {
  return Object.fromEntries(sorted(fields, ([key]) => key));
}

function sorted<T>(items: readonly T[], keyOf: (item: T) => string): T[] {
  return items.toSorted((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
}
