import { type Product, products } from './databases.ts';

/** The settings with which docs/connect/sql.md keeps a copy. */
export const copySettings = {
  'insert.mode': 'upsert',
  'pk.mode': 'record_key',
  'delete.enabled': 'true',
  'auto.create': 'true',
  'auto.evolve': 'true',
} as const;

/** Returns the targets that `NARU_SQL_PRODUCTS` lists, or else the given ones. `all` selects every product. */
export function testedProducts(byDefault: string): Product[] {
  const names = (process.env.NARU_SQL_PRODUCTS ?? byDefault).split(',');
  return products.filter(({ product }) => names.includes(product) || names.includes('all'));
}
