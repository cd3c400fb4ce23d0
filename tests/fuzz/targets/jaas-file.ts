import assert from 'node:assert';
import { ConfigError, readJaasFile } from '@naru/config';
import { decoded, type FuzzTarget, textSeeds } from '../target.ts';

/** The JAAS file that `KAFKA_OPTS` names. */
export const target: FuzzTarget = {
  isLocal: true,
  seeds: textSeeds(
    'KafkaServer {\n a.PlainLoginModule required user_a="x\\"y" b=c; // comment\n};',
    "/* comment */ a.KafkaServer { M optional p='\"'; N required; };",
  ),
  check: (input) => {
    const sections = decoded(() => readJaasFile(input), ConfigError);
    if (sections === undefined) return false;
    for (const { text, optionNames } of [...sections.values()].flat()) {
      // A quoted name may contain characters that a bare word cannot.
      if (!optionNames.every((name) => /^[\w.-]+$/.test(name))) continue;
      assert.strictEqual(readJaasFile(Buffer.from(`Section { ${text} };`)).get('Section')?.[0]?.text, text);
    }
    return true;
  },
};
