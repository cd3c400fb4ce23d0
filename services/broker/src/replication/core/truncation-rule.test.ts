import { describe, expect, test } from 'vitest';
import { judgeTruncation } from './truncation-rule.ts';

const follower = { logEndOffset: 120, highWatermark: 100, lastEpoch: 5, isSuperseded: false };
const election = { uncleanEpoch: -1, isUnconfirmed: false };

describe('a follower that is asked to truncate its log (row 67)', () => {
  test.each([
    ['removes records from its high watermark on', { to: 100 }, {}, 'truncate'],
    ['refuses to remove one committed record', { to: 99 }, {}, 'refuse'],
    ['refuses to remove any record for an unconfirmed leader', { to: 119 }, { isUnconfirmed: true }, 'refuse'],
    ['has nothing to refuse at its log end', { to: 120 }, { isUnconfirmed: true, uncleanEpoch: 6 }, 'truncate'],
    [
      'yields to an unconfirmed leader with later records, but keeps a copy',
      { to: 110, isSuperseded: true },
      { isUnconfirmed: true },
      'quarantine',
    ],
    ['quarantines committed records that the leader has replaced', { to: 99, isSuperseded: true }, {}, 'quarantine'],
    [
      'quarantines after an unclean election, whatever its high watermark',
      { to: 110 },
      { uncleanEpoch: 6 },
      'quarantine',
    ],
    ['is not bound by an unclean election before its last records', { to: 99 }, { uncleanEpoch: 5 }, 'refuse'],
  ])('%s', (_, request, facts, verdict) => {
    expect(judgeTruncation({ ...follower, ...request }, { ...election, ...facts })).toBe(verdict);
  });
});
