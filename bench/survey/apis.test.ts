import { expect, test } from 'vitest';
import { servedApis } from '../requests/served-apis.ts';
import { apiCases } from './api-cases.ts';
import { apiOperations } from './apis.ts';

test('the survey times every API of both protocols, and has no case without an API', () => {
  const namesOf = (apis: readonly { protocol: string; name: string }[]) =>
    new Set(apis.map(({ protocol, name }) => `${protocol} ${name}`));
  expect(namesOf(apiOperations.map(({ api }) => api))).toEqual(namesOf(servedApis));
  expect(Object.keys(apiCases).filter((name) => !servedApis.some((api) => api.name === name))).toEqual([]);
});
