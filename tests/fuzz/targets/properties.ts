import assert from 'node:assert';
import { ConfigError, formatProperties, parseProperties } from '@naru/config';
import { decoded, type FuzzTarget, textSeeds } from '../target.ts';

/** The file with the settings of a node or a tool. */
export const target: FuzzTarget = {
  isLocal: true,
  seeds: textSeeds(
    formatProperties({ 'broker.id': 1, listeners: 'PLAINTEXT://:9092', 'a b': ' x\\\n' }),
    '# comment\nkey: va\\\n  lue\n\\u0041=\\t',
  ),
  check: (input) => {
    const values = decoded(() => parseProperties(input), ConfigError);
    if (values === undefined) return false;
    assert.deepStrictEqual(parseProperties(formatProperties(values)), values);
    return true;
  },
};
