import type { broker } from '@naru/rpc';
import type { Refusal } from '../../controller/core/refusal.ts';
import type { ConfigOverrides } from '../../metadata/metadata-image.ts';
import type { Access } from '../authorization/access.ts';
import { type Need, need } from '../authorization/required-acls.ts';

const nameKey = 'errors.deadletterqueue.topic.name';
const copyKey = 'errors.deadletterqueue.copy.record.enable';
export const prefixKey = 'errors.deadletterqueue.topic.name.prefix';

export const writeLetters: Need = { ...need('write', 'topic'), when: "for a group's dead-letter topic" };

/**
 * Brokers write dead letters with their own permissions. A user who chooses their topic, or adds the contents of
 * records to them, must therefore be allowed to write to that topic.
 */
export function deadLetterRefusal(
  { resource, set, remove }: broker.ConfigAlteration,
  current: ConfigOverrides | undefined,
  access: Access,
): Refusal | undefined {
  if (resource?.type !== 'group') return undefined;
  // Letters contain the records by default, so the removal of the setting enables the copies too.
  const enablesCopies = copyKey in set ? set[copyKey]?.trim().toLowerCase() !== 'false' : remove.includes(copyKey);
  const addsContents = enablesCopies && !remove.includes(nameKey);
  const topic = (set[nameKey] ?? (addsContents ? current?.get(nameKey) : undefined))?.trim();
  if (!topic) return undefined;
  return nameKey in set ? access.refusal([writeLetters], { topic }) : access.namelessRefusal([writeLetters], { topic });
}

/** Kafka accepts a name without the prefix, and the operator can still change the prefix. */
export function deadLetterWarnings({ resource, set }: broker.ConfigAlteration, prefix: string): string[] {
  const topic = resource?.type === 'group' ? set[nameKey]?.trim() : undefined;
  if (!topic || topic.startsWith(prefix)) return [];
  const effect = 'the value is accepted, but dead records wait until it is corrected';
  return [`${nameKey} must begin with '${prefix}'; ${effect}.`];
}
