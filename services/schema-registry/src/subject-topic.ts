/**
 * Returns the topic whose ACLs apply to a subject. It is TOPIC for `TOPIC-key`, `TOPIC-value` and `TOPIC-RECORD`, where
 * the name of the record has a namespace or begins with a capital. Any other subject, such as the name of a record or
 * of a file, counts as a topic of its own name, so that ACLs can grant it.
 */
export function topicOfSubject(name: string): string {
  // The registry ignores the prefix of the default context, so it must not evade an ACL that denies the topic.
  const subject = name.replace(/^:\.:/, '');
  if (/\.(?:proto|json|avsc)$/.test(subject)) return subject;
  return /^([\w.-]+)-(?:key|value|[A-Z]\w*|\w+\.[\w.]+)$/.exec(subject)?.[1] ?? subject;
}
