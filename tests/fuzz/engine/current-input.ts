const headBytes = 8;

/**
 * The input that a worker is testing. It is kept in shared memory, so it remains available if the worker hangs or runs
 * out of memory.
 */
export class CurrentInput {
  readonly memory: SharedArrayBuffer;
  /** The number of inputs so far, and the length of the current input. */
  readonly #head: Int32Array;
  readonly #bytes: Uint8Array;

  constructor(memory: SharedArrayBuffer | number) {
    this.memory = typeof memory === 'number' ? new SharedArrayBuffer(headBytes + memory) : memory;
    this.#head = new Int32Array(this.memory, 0, 2);
    this.#bytes = new Uint8Array(this.memory, headBytes);
  }

  get count(): number {
    return Atomics.load(this.#head, 0);
  }

  get input(): Buffer {
    return Buffer.from(this.#bytes.slice(0, Atomics.load(this.#head, 1)));
  }

  set(input: Uint8Array): void {
    this.#bytes.set(input);
    Atomics.store(this.#head, 1, input.length);
    Atomics.add(this.#head, 0, 1);
  }
}
