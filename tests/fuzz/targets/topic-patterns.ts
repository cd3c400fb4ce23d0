import { topicPattern } from '../../../services/broker/src/groups/server-assigned/topic-pattern.ts';
import { type FuzzTarget, textSeeds } from '../target.ts';

/** The pattern of a subscription and, after a NUL, the name of a topic. */
export const target: FuzzTarget = {
  seeds: textSeeds('orders-(eu|us)-.*\0orders-eu-1', '(?i)[a-f]{2,5}\\.\\d+?\0abc.7'),
  // The time is proportional to the pattern length times the name length. Kafka does not limit patterns either.
  bytesMax: 512,
  check: (input) => {
    const [source = '', topic = ''] = input.toString().split('\0');
    const matches = topicPattern(source);
    return matches !== undefined && typeof matches(topic) === 'boolean';
  },
};
