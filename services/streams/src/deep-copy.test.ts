import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { deepCopy } from './deep-copy.ts';

class Basket {
  readonly items = [{ price: 2n }];
  readonly colour = '#fff';
  get total(): bigint {
    return this.items.reduce((sum, { price }) => sum + price, 0n);
  }
}

class Secret {
  readonly #code = 7;
  get code(): number {
    return this.#code;
  }
}

test.each<[string, object]>([
  ['an instance', new Basket()],
  ['a Buffer', Buffer.from('bytes')],
  ['a typed array', new Float64Array([1.5])],
  ['an ArrayBuffer', new Uint8Array([1]).buffer],
  ['a Date', new Date(5)],
  ['a URL', new URL('http://localhost/a?b=c')],
  ['a Map', new Map([['a', { b: 1n }]])],
  ['a subclass of Set', new (class extends Set {})([[1]])],
  ['an object without a prototype', Object.assign(Object.create(null), { a: 1 })],
  ['an object of another realm', runInNewContext('({ a: [new Map([[1, 2]])] })')],
  ['a field named __proto__', JSON.parse('{ "__proto__": { "a": 1 } }')],
  ['a frozen object with a mutable field', Object.freeze({ a: [1] })],
])('%s is copied with its prototype', (_, inner) => {
  const [copy] = deepCopy({ list: [inner] }).list;
  expect(copy).not.toBe(inner);
  expect(copy).toStrictEqual(inner);
  expect(Object.getPrototypeOf(copy)).toBe(Object.getPrototypeOf(inner));
});

test('the contents of instances and collections are copied, and cycles are kept', () => {
  const value = { basket: new Basket(), map: new Map<string, unknown>(), bytes: Buffer.from('a') };
  value.map.set('owner', value);
  const copy = deepCopy(value);
  copy.basket.items[0]!.price = 5n;
  copy.bytes.fill('b');
  expect([value.basket.total, copy.basket.total, String(value.bytes)]).toEqual([2n, 5n, 'a']);
  expect(copy.map.get('owner')).toBe(copy);
});

test.each<[string, object]>([
  ['private fields', new (class extends Secret {})()],
  ['internal slots', new WeakMap()],
  ['nothing that can change', Object.freeze({ name: 'open', next: Object.freeze([1]) })],
])('an object with %s stays usable', (_, inner) => {
  expect(deepCopy({ inner }).inner).toBe(inner);
});
