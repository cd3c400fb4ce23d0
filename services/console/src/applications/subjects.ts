import { topicOfSubject } from '@naru/schema-registry/subject-topic';
import type { SubjectDetail, SubjectSummary } from '../api/applications.ts';
import type { ApiRequest, User } from '../api-route.ts';
import type { Registry } from '../formats/registry.ts';

/** The same rule as in the registry. */
export function maySee(user: User, subject: string): boolean {
  const topic = topicOfSubject(subject);
  return (
    user.may('describe-configs', 'cluster') || user.may('read', 'topic', topic) || user.may('write', 'topic', topic)
  );
}

export function requireVisible(user: User, subject: string): void {
  if (!maySee(user, subject)) user.require('read', 'topic', topicOfSubject(subject));
}

export async function listSubjects({ user, view }: ApiRequest, registry: Registry): Promise<SubjectSummary[] | null> {
  // An error would reveal the registry's address.
  if (view.cluster.topics.size === 0 && !user.may('describe-configs', 'cluster')) return [];
  if (!registry.isConfigured) return null;
  const names = await registry.use(({ client }) => client.subjects());
  return names.filter((name) => maySee(user, name)).map((name) => summaryOf(view, name));
}

function summaryOf({ cluster }: ApiRequest['view'], name: string): SubjectSummary {
  return { name, topic: cluster.topics.get(topicOfSubject(name))?.name ?? null };
}

export function describeSubject({ user, view, query }: ApiRequest, registry: Registry): Promise<SubjectDetail> {
  const name = query.text('name');
  requireVisible(user, name);
  const wanted = query.count('version', { default: -1, min: 1, max: 2 ** 31 - 1 });
  return registry.use(async ({ uncached }) => {
    const client = uncached();
    const [{ version, id, schemaType: type = 'AVRO', schema, references = [] }, versions, compatibility] =
      await Promise.all([client.version(name, wanted), client.versions(name), client.compatibility(name)]);
    return {
      ...summaryOf(view, name),
      aclTopic: topicOfSubject(name),
      versions,
      compatibility,
      version,
      id,
      type,
      schema,
      references,
    };
  });
}
