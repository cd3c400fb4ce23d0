import { useLayoutEffect, useState } from 'preact/hooks';

/** A value that the whole page shares. */
export class Store<Value> {
  readonly listeners = new Set<() => void>();
  #value: Value;

  constructor(value: Value) {
    this.#value = value;
  }

  get value(): Value {
    return this.#value;
  }

  set(value: Value): void {
    this.#value = value;
    for (const listener of [...this.listeners]) listener();
  }
}

/** Returns the value, and renders the component again when it changes. */
export function useStore<Value>(store: Store<Value>): Value {
  const [, setRendered] = useState(store.value);
  useLayoutEffect(() => {
    const update = (): void => setRendered(store.value);
    update();
    store.listeners.add(update);
    return () => void store.listeners.delete(update);
  }, [store]);
  return store.value;
}
