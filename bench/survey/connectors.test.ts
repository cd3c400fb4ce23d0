import { expect, test } from 'vitest';
import { builtInConnectors } from '../../services/connect/src/connectors/built-in.ts';
import { cases } from './connectors/cases.ts';

test('each built-in connector is timed', () => {
  const timed = new Set(cases.map(({ connector }) => connector));
  expect([...timed].sort()).toEqual(builtInConnectors.map(({ name }) => name).sort());
});
