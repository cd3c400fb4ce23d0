import assert from 'node:assert';
import { ConnectError, DataError } from '../../../services/connect/src/api/errors.ts';
import { decodeMessage } from '../../../services/connect/src/connectors/postgres/pgoutput.ts';
import { mapArrayText, parseArray, parseInterval } from '../../../services/connect/src/connectors/postgres/text.ts';
import { parseMoment } from '../../../services/connect/src/data/moment.ts';
import { decoded, type FuzzTarget, textSeeds } from '../target.ts';

const zeros = (count: number): string => '\0'.repeat(count);
const tuple = (...texts: string[]): string =>
  `\0${String.fromCharCode(texts.length + 2)}nu${texts.map((text) => `t\0\0\0${String.fromCharCode(text.length)}${text}`).join('')}`;
const messages = [
  `B${zeros(20)}`,
  `R${zeros(4)}public\0orders\0d\0\x01\x01id\0${zeros(8)}`,
  `I${zeros(4)}N${tuple('{a,"b\\"",NULL}', '2024-02-29 12:34:56.789+02', 'P1Y-2DT3.5S')}`,
  `U${zeros(4)}K${tuple('1')}N${tuple('2')}`,
  `D${zeros(4)}O${tuple('1')}`,
  `T\0\0\0\x01${zeros(5)}`,
  `C${zeros(25)}`,
];

/** PostgreSQL's replication messages, and the text of the values in them. */
export const target: FuzzTarget = {
  seeds: textSeeds(`k${zeros(17)}`, ...messages.map((message) => `w${zeros(24)}${message}`)),
  check: (input) => {
    const message = decoded(() => decodeMessage(input), ConnectError);
    if (message?.kind !== 'change') return message !== undefined;
    for (const text of message.after?.filter((value) => typeof value === 'string') ?? []) {
      assert.ok((decoded(() => parseArray(text), DataError)?.length ?? 0) <= text.length);
      assert.ok((decoded(() => mapArrayText(text, String), DataError)?.length ?? 0) <= 4 * text.length);
      assert.ok(Number.isInteger(decoded(() => parseMoment(text), DataError)?.ms ?? 0));
      assert.ok(!decoded(() => parseInterval(text), DataError)?.some(Number.isNaN));
    }
    return true;
  },
};
