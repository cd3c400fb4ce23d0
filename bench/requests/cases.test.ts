import { type Encodable, encodeRequest, type Fields } from '@naru/kafka-protocol';
import { expect, test } from 'vitest';
import { entriesOf } from '../../services/broker/src/requests/limits/request-lists.ts';
import { allCases } from './cases.ts';
import { entriesMax, RequestGenerator } from './generator.ts';
import { recipes } from './recipes.ts';
import { listsOf, servedApis } from './served-apis.ts';

const cases = allCases();

test('every list of every API has a case, and every recipe has an API', () => {
  for (const api of servedApis) {
    const tried = cases.filter((one) => one.api === api).map(({ shape }) => shape.list);
    expect(tried, api.name).toEqual(expect.arrayContaining([expect.anything(), ...listsOf(api.fields)]));
  }
  expect(Object.keys(recipes).filter((name) => !servedApis.some((api) => api.name === name))).toEqual([]);
});

test('every case can be encoded', () => {
  for (const { name, api, values, shape } of cases) {
    const request = new RequestGenerator(api, values, shape).request(2) as Encodable<Fields>;
    const encode = (): unknown =>
      api.protocol === 'gRPC'
        ? api.method.request.encode(request)
        : encodeRequest(api.api, api.version, 1, '', request);
    expect(encode, name).not.toThrow();
  }
});

test('a padded list reaches the limit of a request', () => {
  const padded = cases.filter(({ name }) => /^DeleteRecords \(v.*padded/.test(name));
  const requests = padded.map(({ api, values, shape }) => new RequestGenerator(api, values, shape).request());
  expect(requests.map(entriesOf)).toEqual([entriesMax, entriesMax]);
});
