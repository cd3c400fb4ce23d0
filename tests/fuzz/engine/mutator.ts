import type { SeededRandom } from '@naru/runtime/simulated';

/** Boundary values that commonly expose decoder bugs. */
const edges = [
  -1, 0, 1, 2, 7, 8, 15, 16, 60, 64, 100, 127, 128, 249, 255, 256, 1_024, 4_096, 32_767, 32_768, 65_535,
].concat([65_536, 200_000, 2 ** 24, 2 ** 27, 2 ** 31 - 1, -(2 ** 31)]);
const literalBytesMax = 64;
const changesMax = 5;

/** Mutates inputs at random. */
export class Mutator {
  readonly #random: SeededRandom;
  readonly #bytesMax: number;
  /** Literals that occur in the decoder's code. */
  readonly #literals: Buffer[] = [];
  readonly #known = new Set<string>();

  constructor(random: SeededRandom, bytesMax: number) {
    this.#random = random;
    this.#bytesMax = bytesMax;
  }

  learn(literal: string | number): void {
    const pieces = typeof literal === 'string' ? [Buffer.from(literal)] : piecesOf(literal);
    for (const piece of pieces) {
      const key = piece.toString('latin1');
      if (piece.length === 0 || piece.length > literalBytesMax || this.#known.has(key)) continue;
      this.#known.add(key);
      this.#literals.push(piece);
    }
  }

  /** Returns a mutated copy of `input`, which may include a part of `other`. */
  mutate(input: Buffer, other: Buffer): Buffer {
    const random = this.#random;
    const changes = [this.#flip, this.#number, this.#insert, this.#remove, this.#copy, this.#literal, this.#repeat];
    let result: Buffer = Buffer.from(input);
    if (random.chance(0.1)) result = joined(this.#part(result), this.#part(other));
    for (let left = 1 + random.nextInt(changesMax); left > 0; left--) {
      const change = changes[random.nextInt(changes.length)] as (input: Buffer) => Buffer;
      result = change.call(this, result);
    }
    return result.subarray(0, this.#bytesMax);
  }

  #flip(input: Buffer): Buffer {
    if (input.length === 0) return input;
    const at = this.#random.nextInt(input.length);
    input[at] = (input[at] as number) ^ (1 << this.#random.nextInt(8));
    return input;
  }

  /** Overwrites 1, 2, 4 or 8 bytes with a boundary value, or adds a small amount to the number that they encode. */
  #number(input: Buffer): Buffer {
    const random = this.#random;
    const width = 1 << random.nextInt(4);
    if (input.length < width) return input;
    const at = random.nextInt(input.length - width + 1);
    const isLittle = random.chance(0.2);
    const low = Math.min(width, 4);
    const lowAt = isLittle ? at : at + width - low;
    const before = isLittle ? input.readIntLE(lowAt, low) : input.readIntBE(lowAt, low);
    const left = input.length - at - width;
    const choices = [before + random.nextInt(33) - 16, left + random.nextInt(5) - 2, this.#edge(), this.#edge()];
    const value = choices[random.nextInt(choices.length)] as number;
    const bytes = numberBytes(value, width);
    input.set(isLittle ? bytes.reverse() : bytes, at);
    return input;
  }

  #edge(): number {
    return edges[this.#random.nextInt(edges.length)] as number;
  }

  #insert(input: Buffer): Buffer {
    return this.#inserted(input, Buffer.from(this.#random.nextBytes(1 + this.#random.nextInt(8))));
  }

  #remove(input: Buffer): Buffer {
    const [from, to] = this.#range(input);
    return joined(input.subarray(0, from), input.subarray(to));
  }

  #copy(input: Buffer): Buffer {
    return this.#inserted(input, this.#part(input));
  }

  #literal(input: Buffer): Buffer {
    if (this.#literals.length === 0) return input;
    const literal = this.#literals[this.#random.nextInt(this.#literals.length)] as Buffer;
    if (this.#random.chance(0.5) || literal.length > input.length) return this.#inserted(input, literal);
    input.set(literal, this.#random.nextInt(input.length - literal.length + 1));
    return input;
  }

  /** Repeats a short part many times, to expose excessive use of time or memory. */
  #repeat(input: Buffer): Buffer {
    if (!this.#random.chance(0.05)) return input;
    const [from, to] = this.#range(input);
    const part = input.subarray(from, Math.min(to, from + 1 + this.#random.nextInt(16)));
    if (part.length === 0) return input;
    const room = Math.max(0, this.#bytesMax - input.length);
    return this.#inserted(input, Buffer.alloc(this.#random.nextInt(room + 1), part));
  }

  #inserted(input: Buffer, piece: Buffer): Buffer {
    const at = this.#random.nextInt(input.length + 1);
    return joined(input.subarray(0, at), piece, input.subarray(at));
  }

  #part(input: Buffer): Buffer {
    return input.subarray(...this.#range(input));
  }

  #range(input: Buffer): [number, number] {
    const [a, b] = [this.#random.nextInt(input.length + 1), this.#random.nextInt(input.length + 1)];
    return [Math.min(a, b), Math.max(a, b)];
  }
}

function joined(...parts: readonly Buffer[]): Buffer {
  return Buffer.concat(parts);
}

function piecesOf(value: number): readonly Buffer[] {
  if (!Number.isInteger(value) || Math.abs(value) > 2 ** 32) return [];
  const width = Math.abs(value) < 0x80 ? 1 : Math.abs(value) < 0x8000 ? 2 : 4;
  return [numberBytes(value, width), numberBytes(value, width).reverse()];
}

/** Big endian, in two's complement. */
function numberBytes(value: number, width: number): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(BigInt(value));
  return bytes.subarray(8 - width);
}
