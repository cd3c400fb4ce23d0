import { type Refusal, refuse } from '../../controller/core/refusal.ts';
import type { Authorizer } from '../../security/authorizer.ts';
import type { Caller } from '../../security/caller.ts';
import { Access } from '../authorization/access.ts';
import { type Need, need } from '../authorization/required-acls.ts';

const writeTransaction: Need = { ...need('write', 'transactional-id'), when: 'with a transactional id' };

export const produceNeeds = [need('write', 'topic'), writeTransaction];

/** Returns undefined if the caller may write to the topic. That case allocates nothing. */
export function produceDenial(
  authorizer: Authorizer,
  caller: Caller,
  topic: string,
  transactionalId: string,
): Refusal | undefined {
  const mayUseId = transactionalId === '' || authorizer.allows(caller, 'write', 'transactional-id', transactionalId);
  if (mayUseId && authorizer.allows(caller, 'write', 'topic', topic)) return undefined;
  const denial = new Access(authorizer, caller).refusal(produceNeeds, { topic, 'transactional-id': transactionalId });
  return denial ?? refuse('TOPIC_AUTHORIZATION_FAILED', '');
}

/** In Kafka's protocol, a denied transactional id fails all partitions and takes precedence over other errors. */
export function transactionalIdDenial(authorizer: Authorizer, caller: Caller, id: string): Refusal | undefined {
  return new Access(authorizer, caller).refusal([writeTransaction], { 'transactional-id': id });
}
