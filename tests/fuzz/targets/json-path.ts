import { ConnectError } from '@naru/connect';
import { jsonPathCondition } from '../../../services/connect/src/transforms/json-path.ts';
import { decoded, type FuzzTarget, textSeeds } from '../target.ts';

/** The conditions of the transform `Filter$Value`. One that is accepted must not fail on a record. */
export const target: FuzzTarget = {
  isLocal: true,
  seeds: textSeeds(`$.a[?(@.b >= -1.5 && !(@['c'] in ['x', null]))]`, '$[?(@.a[0].c =~ /x.*/i || @.d != "y")]'),
  bytesMax: 256,
  check: (input) => {
    const test = decoded(() => jsonPathCondition(input.toString()), ConnectError);
    test?.({ a: [{ b: 1, c: 'x' }, null], d: new Date(0) });
    return test !== undefined;
  },
};
