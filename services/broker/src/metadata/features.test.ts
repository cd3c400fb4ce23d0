import { describe, expect, test } from 'vitest';
import { brokersWithout, decodeFeatures, supportedFeatures, supports } from './features.ts';
import { encodeJson, ZnodeFields } from './znode-fields.ts';

const decode = (fields: object) => decodeFeatures(ZnodeFields.parse('/brokers/ids/1', encodeJson(fields)));

describe('feature levels', () => {
  test('of releases without the table follow from their boolean fields', () => {
    expect(decode({})).toEqual({});
    expect(decode({ transactions: true, streams_groups: true })).toEqual({ transactions: 1, streams_groups: 1 });
  });

  test('of a later release are kept, and include the lower levels', () => {
    const features = decode({ features: { job_holds: 3, unknown: 1 } });
    expect(features).toEqual({ job_holds: 3, unknown: 1 });
    expect([3, 4].map((level) => supports(features, 'job_holds', level))).toEqual([true, false]);
  });

  test('name the brokers that need an upgrade', () => {
    const brokers = new Map([
      [1, { features: supportedFeatures }],
      [2, { features: decode({ features: { transactions: 1 } }) }],
    ]);
    expect(brokersWithout(brokers, 'job_holds')).toEqual([2]);
  });
});
