import type { FuncKeywordDefinition } from 'ajv';
import { sortedKeys } from '../formats/json-text.ts';

/**
 * These replace the keywords of ajv that reject valid values. It divides in binary, and its comparison of objects fails
 * if they have a property such as `valueOf`.
 */
export const exactKeywords: readonly (FuncKeywordDefinition & { readonly keyword: string })[] = [
  {
    keyword: 'multipleOf',
    type: 'number',
    error: { message: ({ schema }) => `must be multiple of ${schema}` },
    compile: multipleTest,
  },
  { keyword: 'enum', error: { message: 'must be equal to one of the allowed values' }, compile: memberTest },
  { keyword: 'const', error: { message: 'must be equal to constant' }, compile: (value) => memberTest([value]) },
  {
    keyword: 'uniqueItems',
    type: 'array',
    error: { message: 'must NOT have duplicate items' },
    compile: (isUnique) => (items: unknown[]) => !isUnique || new Set(items.map(identityOf)).size === items.length,
  },
];

/** Returns a primitive that is equal for equal values. Strings that look like the text of an object are quoted. */
function identityOf(value: unknown): unknown {
  const needsText = typeof value === 'string' ? /^["[{]/.test(value) : typeof value === 'object' && value !== null;
  return needsText ? JSON.stringify(sortedKeys(value)) : value;
}

function memberTest(values: readonly unknown[]): (value: unknown) => boolean {
  const [scalars, texts] = [new Set(values), new Set(values.map(identityOf))];
  return (value) => (typeof value === 'object' ? texts.has(identityOf(value)) : scalars.has(value));
}

/** Divides the decimal digits that the payload has. In binary, 19.99 is not a multiple of 0.01. */
function multipleTest(divisor: number): (value: number) => boolean {
  const [step, stepExponent] = decimalOf(divisor);
  const scale = Number(`1e${-stepExponent}`);
  const hasExactScale = stepExponent <= 0 && stepExponent >= -22;
  return (value) => {
    const units = Math.round(value * scale);
    // Decimals of up to 15 digits have distinct doubles.
    if (hasExactScale && Math.abs(units) < 1e15) return units / scale === value && units % Number(step) === 0;
    if (!Number.isFinite(value)) return false;
    const [digits, exponent] = decimalOf(value);
    const shift = 10n ** BigInt(Math.abs(exponent - stepExponent));
    return (exponent < stepExponent ? digits % (step * shift) : (digits * shift) % step) === 0n;
  };
}

function decimalOf(value: number): [digits: bigint, exponent: number] {
  const [, whole, fraction, exponent = 0] = /(\d+)\.?(\d*)(?:e(.*))?/.exec(String(value))!;
  return [BigInt(whole! + fraction), Number(exponent) - fraction!.length];
}
