// One case of `npm run sim:damage -- --damage whole-host` for each rule about hosts (row 78). `kept-cases.ts` has
// other cases.
import { expect, test } from 'vitest';
import { DamageCases } from './play.ts';

const cases = new DamageCases();

test.each([
  ['killed', 'uneven:ahead:two-late'],
  ['stopped', 'server:old-file-times:one-late'],
  ['killed', 'server:vanishes:one-late'],
] as const)(
  'writes continue, nothing is lost, and records expire: %s, %s',
  { timeout: 60_000 },
  async (outage, path) => {
    const { failure } = await cases.play({ role: 'host', outage, order: 'first', damage: 'whole-host', path });
    expect(failure).toBeUndefined();
  },
);
