import { expect, test } from 'vitest';
import { captureStage } from './capture-stage.ts';

const { stage, query, configOf, create, summary, untilConfirmed } = captureStage(15);

// The text of the first is too long for V8, and that of the second for PostgreSQL.
test.for([257, 513])(
  'a row of %i MiB in an unselected table does not stop capture',
  { timeout: 300_000 },
  async (mib) => {
    const name = `orders${mib}`;
    await create(name);
    const { 'publication.autocreate.mode': _, ...defaults } = configOf(name, { 'errors.restart.max': '0' });
    await stage.start({ name, ...defaults });
    await untilConfirmed(name);
    const peakKib = process.resourceUsage().maxRSS;
    await query(`INSERT INTO ${name} VALUES (2); CREATE TABLE files${mib} (v bytea COMPRESSION lz4);
    INSERT INTO files${mib} SELECT textsend(repeat(repeat('x', 1 << 20), ${mib})); INSERT INTO ${name} VALUES (3)`);
    await query(`INSERT INTO ${name} VALUES (4)`);
    expect(await summary(name, 4)).toBe('r1 c2 c3 c4');
    expect((process.resourceUsage().maxRSS - peakKib) / 1_024, 'the growth of the peak memory in MiB').toBeLessThan(
      200,
    );
  },
);
