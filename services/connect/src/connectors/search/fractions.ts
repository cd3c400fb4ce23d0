import type { Warnings } from '../../api/warnings.ts';
import { Decimal } from '../../data/decimal.ts';
import { pathOf } from '../../data/physical.ts';
import { isFields } from '../../data/values.ts';
import type { Action } from './documents.ts';
import type { Mapping } from './mapping.ts';
import type { SearchClient } from './search-client.ts';

const checkedMax = 50_000;

/**
 * Notices fractions in the integer fields of an index. The server takes a price for an integer if its first value is
 * 20, and then indexes 19.49 as 19.
 */
export class Fractions {
  readonly #client: SearchClient;
  readonly #warnings: Warnings | undefined;
  readonly #checked = new Set<string>();

  constructor(client: SearchClient, warnings: Warnings | undefined) {
    this.#client = client;
    this.#warnings = warnings;
  }

  /** Reads the mapping once for each new field with a fraction. Only written fields are in it. */
  async check(actions: readonly Action[]): Promise<void> {
    if (this.#checked.size > checkedMax) this.#checked.clear();
    const found = new Map<string, Set<string>>();
    for (const { index, fields } of actions) {
      findFractions(fields, '', (path) => {
        if (!this.#checked.has(`${index} ${path}`)) found.set(index, (found.get(index) ?? new Set<string>()).add(path));
      });
    }
    for (const [index, paths] of found) {
      const mappings = await this.#client.mappingsOf(index);
      for (const path of paths) {
        this.#checked.add(`${index} ${path}`);
        if (!mappings.some((mapping) => /^(long|integer|short|byte)$/.test(typeAt(mapping, path)))) continue;
        this.#warnings?.reportGap({
          id: 'fraction',
          message: 'searches and aggregations ignore the fractions in an integer field',
          place: `${path} of the index ${index}`,
          steps: [
            { kind: 'manual', text: 'Map the field as a double in an index template, and reindex the documents.' },
          ],
        });
      }
    }
  }
}

function typeAt(root: Mapping, path: string): string {
  return path.split('.').reduce<Mapping | undefined>((mapping, name) => mapping?.properties?.[name], root)?.type ?? '';
}

function findFractions(value: unknown, path: string, onFound: (path: string) => void): void {
  if (typeof value === 'number' || value instanceof Decimal) {
    if (Number(value) % 1) onFound(path);
  } else if (Array.isArray(value)) for (const item of value) findFractions(item, path, onFound);
  else if (isFields(value))
    for (const name in value)
      if (typeof value[name] !== 'string') findFractions(value[name], pathOf(path, name), onFound);
}
