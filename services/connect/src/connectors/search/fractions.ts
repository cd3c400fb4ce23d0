import { Decimal } from '../../data/decimal.ts';
import { pathOf } from '../../data/physical.ts';
import { isFields } from '../../data/values.ts';
import type { Action } from './documents.ts';
import type { Mapping } from './mapping.ts';
import type { SearchClient } from './search-client.ts';

const checkedMax = 50_000;

/**
 * Finds fractions in the integer fields of an index. The server takes a price for an integer if its first value is
 * 20, and then indexes 19.49 as 19.
 */
export class Fractions {
  readonly #client: SearchClient;
  /** The fields that take fractions, with their indexes. */
  readonly #checked = new Set<string>();

  constructor(client: SearchClient) {
    this.#client = client;
  }

  /** Returns such a field for each action that has one. A new field is mapped only after the actions are written. */
  async find(actions: readonly Action[], areWritten: boolean): Promise<Map<Action, string>> {
    if (this.#checked.size > checkedMax) this.#checked.clear();
    const [found, mappings] = [new Map<Action, string>(), new Map<string, Mapping[]>()];
    for (const action of actions) {
      const { index, fields } = action;
      const paths: string[] = [];
      findFractions(fields, '', (path) => this.#checked.has(`${index} ${path}`) || paths.push(path));
      if (paths.length > 0 && !mappings.has(index)) mappings.set(index, await this.#client.mappingsOf(index));
      for (const path of paths) {
        const types = mappings.get(index)!.map((mapping) => typeAt(mapping, path));
        if (types.some((type) => /^(long|integer|short|byte)$/.test(type))) found.set(action, path);
        else if (areWritten) this.#checked.add(`${index} ${path}`);
      }
    }
    return found;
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
