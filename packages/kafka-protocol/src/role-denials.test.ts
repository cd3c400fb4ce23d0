import { expect, test } from 'vitest';
import { errorCodes } from './errors.ts';
import { RoleDenials } from './role-denials.ts';

const of = (...codes: number[]): object => ({ partitions: codes.map((errorCode) => ({ errorCode })) });
const denial = of(errorCodes.NOT_LEADER_OR_FOLLOWER);

test.each([
  ['denials', [denial, { errorCode: errorCodes.NOT_COORDINATOR }, { errorCode: 0, ...denial }], 500, true],
  ['denials between empty responses', [denial, of(), denial, of(), denial], 500, true],
  ['too few denials', [denial, denial], 5_000, false],
  ['a short series', [denial, denial, denial, denial], 100, false],
  ['a served partition', [denial, denial, of(errorCodes.NOT_LEADER_OR_FOLLOWER, 0), denial], 500, false],
  ['a served request', [denial, denial, { errorCode: 0 }, denial], 500, false],
  ['other errors', Array(4).fill(of(errorCodes.NOT_ENOUGH_REPLICAS)), 500, false],
])('whether to reconnect after %s', (_, responses, intervalMs, expected) => {
  const denials = new RoleDenials(1_000);
  expect(responses.some((response, index) => denials.record(response, index * intervalMs))).toBe(expected);
});
