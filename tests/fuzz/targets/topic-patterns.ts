import { topicPattern } from '../../../services/broker/src/groups/server-assigned/topic-pattern.ts';
import { type FuzzTarget, textSeeds } from '../target.ts';

/** The pattern of a subscription and, after a NUL, the name of a topic. */
export const target: FuzzTarget = {
  seeds: textSeeds(
    'orders-(eu|us)-.*\0orders-eu-1',
    '(?i)[a-f]{2,5}\\.\\d+?\0abc.7',
    '(a{30}b){30}[\\pL[:digit:]]{1,249}\0abc',
  ),
  // The time of a match is proportional to the size of the pattern times the length of the name.
  bytesMax: 512,
  check: (input) => {
    const [source = '', topic = ''] = input.toString().split('\0');
    const matches = topicPattern(source);
    return matches !== undefined && typeof matches(topic) === 'boolean';
  },
};
