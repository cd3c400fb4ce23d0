import type { SubjectDetail, SubjectSummary } from '../api/applications.ts';
import type { ApiRequest, User } from '../api-route.ts';
import type { Registry } from '../formats/registry.ts';

/** The topic to which a subject belongs by the default naming strategy. */
function topicOf(subject: string): string | undefined {
  return /^([\w.-]+)-(?:key|value)$/.exec(subject)?.[1];
}

/** The registry has no ACLs. A schema tells a reader of its topic little more than the messages do. */
function maySee(user: User, subject: string): boolean {
  const topic = topicOf(subject);
  return user.may('describe-configs', 'cluster') || (topic !== undefined && user.may('read', 'topic', topic));
}

export async function listSubjects({ user, view }: ApiRequest, registry: Registry): Promise<SubjectSummary[] | null> {
  // An error would reveal the registry's address.
  if (view.cluster.topics.size === 0 && !user.may('describe-configs', 'cluster')) return [];
  if (!registry.isConfigured) return null;
  const names = await registry.use(({ client }) => client.subjects());
  return names.filter((name) => maySee(user, name)).map((name) => summaryOf(view, name));
}

function summaryOf({ cluster }: ApiRequest['view'], name: string): SubjectSummary {
  return { name, topic: cluster.topics.get(topicOf(name) ?? '')?.name ?? null };
}

export function describeSubject({ user, view, query }: ApiRequest, registry: Registry): Promise<SubjectDetail> {
  const name = query.text('name');
  const topic = topicOf(name);
  if (!maySee(user, name)) {
    if (topic === undefined) user.require('describe-configs', 'cluster');
    else user.require('read', 'topic', topic);
  }
  const wanted = query.count('version', { default: -1, min: 1, max: 2 ** 31 - 1 });
  return registry.use(async ({ uncached }) => {
    const client = uncached();
    const [{ version, id, schemaType: type = 'AVRO', schema, references = [] }, versions, compatibility] =
      await Promise.all([client.version(name, wanted), client.versions(name), client.compatibility(name)]);
    return { ...summaryOf(view, name), versions, compatibility, version, id, type, schema, references };
  });
}
