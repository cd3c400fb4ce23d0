import { ConnectError, DataError } from '@naru/connect';
import { javaDateFormat } from '../../../services/connect/src/data/java-date-format.ts';
import { javaPattern, javaReplacer } from '../../../services/connect/src/data/java-regex.ts';
import { decoded, type FuzzTarget, textSeeds } from '../target.ts';

/** The patterns of Connect's transforms: a date pattern and a date, or a regular expression and a replacement. */
export const target: FuzzTarget = {
  isLocal: true,
  seeds: textSeeds(
    "EEE MMM d yy'T'hh:mm a z\nTue Jan 2 24T01:04 PM GMT+1:00",
    '(?i)\\Qa.\\E([a-z&&[^x]]\\p{Alpha}{1,2})\n$1\\$',
  ),
  bytesMax: 256,
  check: (input) => {
    const [pattern = '', text = ''] = input.toString().split('\n');
    const dates = decoded(() => javaDateFormat(pattern), ConnectError);
    const date = dates && decoded(() => dates.format(new Date(Number(dates.parse(text) / 1_000_000n))), DataError);
    const topic = decoded(() => javaReplacer(javaPattern(pattern), text)('a.bc'), ConnectError);
    return (date ?? topic) !== undefined;
  },
};
