import { createDecipheriv, getCipherInfo } from 'node:crypto';
import { PasswordError } from './contents.ts';

/**
 * The key lengths of the ciphers that Node's OpenSSL no longer offers. Stores from Java 8 and OpenSSL 1 use them. They
 * are used only to read such files.
 */
const legacyKeyBytes: Readonly<Record<string, number>> = {
  'des-cbc': 8,
  'rc2-40-cbc': 5,
  'rc2-64-cbc': 8,
  'rc2-cbc': 16,
  'rc4-40': 5,
  rc4: 16,
};

/** `cipher` is an OpenSSL name. Throws a `RangeError` if the cipher is unknown. */
export function keyBytesOf(cipher: string): number {
  const bytes = legacyKeyBytes[cipher] ?? getCipherInfo(cipher)?.keyLength;
  if (bytes === undefined) throw new RangeError(`its cipher (${cipher}) is not supported`);
  return bytes;
}

/** Throws a `PasswordError` if the padding shows that the key is wrong. */
export function decipher(cipher: string, key: Buffer, iv: Buffer, encrypted: Buffer): Buffer {
  if (cipher.startsWith('rc4')) return rc4(key, encrypted);
  if (cipher.startsWith('rc2')) return rc2Cbc(key, iv, encrypted);
  // Triple DES with three equal keys is DES.
  if (cipher === 'des-cbc') return decipher('des-ede3-cbc', Buffer.alloc(24, key), iv, encrypted);
  const stream = createDecipheriv(cipher, key, iv);
  try {
    return Buffer.concat([stream.update(encrypted), stream.final()]);
  } catch {
    throw new PasswordError();
  }
}

function rc4(key: Buffer, encrypted: Buffer): Buffer {
  const state = Buffer.from(Array.from({ length: 256 }, (_, i) => i));
  let j = 0;
  const step = (i: number, addend: number): number => {
    j = (j + state.readUInt8(i) + addend) & 0xff;
    const [first, second] = [state.readUInt8(i), state.readUInt8(j)];
    [state[i], state[j]] = [second, first];
    return state.readUInt8((first + second) & 0xff);
  };
  for (let i = 0; i < 256; i++) step(i, key.readUInt8(i % key.length));
  j = 0;
  return Buffer.from(encrypted.map((byte, at) => byte ^ step((at + 1) & 0xff, 0)));
}

/** The permutation of RFC 2268, section 2. */
const rc2Table = Buffer.from(
  'd978f9c419ddb5ed28e9fd794aa0d89dc67e37832b76538e624c6488448bfba2179a59f587b34f1361456d8d09817d32bd8f40eb86b77b0b' +
    'f09521225c6b4e8254d66593ce60b21c7356c014a78cf1dc1275ca1f3bbee4d1423dd430a33cb6266fbf0eda4669075727f21d9bbc944303' +
    'f811c7f690ef3ee706c3d52fc8661ed708e8eade8052eef784aa72ac354d6a2a961ad2715a1549744b9fd05e0418a4ecc2e0416e0f51cbcc' +
    '2491af50a1f47039997c3a8523b8b47afc02365b255597312d5dfa98e38a92ae05df2910676cbac9d300e6cfe19ea82c6316013f58e289a9' +
    '0d38341bab33ffb0bb480c5fb9b1cd2ec5f3db47e5a59c770aa62068fe7fc1ad',
  'hex',
);
const rc2Rotations = [1, 2, 3, 5];

/** RFC 2268. In all password-based schemes, the effective key length is the length of the key. */
function rc2Cbc(key: Buffer, iv: Buffer, encrypted: Buffer): Buffer {
  const expanded = Buffer.alloc(128, key);
  const byteAt = (at: number): number => expanded.readUInt8(at);
  const permuted = (index: number): number => rc2Table.readUInt8(index & 0xff);
  for (let i = key.length; i < 128; i++) expanded[i] = permuted(byteAt(i - 1) + byteAt(i - key.length));
  expanded[128 - key.length] = permuted(byteAt(128 - key.length));
  for (let i = 127 - key.length; i >= 0; i--) expanded[i] = permuted(byteAt(i + 1) ^ byteAt(i + key.length));

  const plain = Buffer.from(encrypted);
  for (let at = 0; at < plain.length; at += 8) rc2Block(expanded, plain.subarray(at, at + 8));
  const previous = Buffer.concat([iv, encrypted]);
  for (const [at, byte] of plain.entries()) plain[at] = byte ^ previous.readUInt8(at);
  const padding = plain.at(-1) ?? 0;
  if (padding < 1 || padding > 8) throw new PasswordError();
  return plain.subarray(0, -padding);
}

/** Decrypts a block in place. */
function rc2Block(expanded: Buffer, block: Buffer): void {
  const word = (i: number): number => block.readUInt16LE((i & 3) * 2);
  const keyWord = (i: number): number => expanded.readUInt16LE(i * 2);
  for (let round = 15; round >= 0; round--) {
    for (let i = 3; i >= 0; i--) {
      const bits = rc2Rotations[i] as number;
      const rotated = (word(i) >>> bits) | (word(i) << (16 - bits));
      const mixed = (word(i - 1) & word(i - 2)) + (~word(i - 1) & word(i - 3));
      block.writeUInt16LE((rotated - keyWord(round * 4 + i) - mixed) & 0xffff, i * 2);
    }
    if (round !== 11 && round !== 5) continue;
    for (let i = 3; i >= 0; i--) block.writeUInt16LE((word(i) - keyWord(word(i - 1) & 63)) & 0xffff, i * 2);
  }
}
