import { DecodeBudget, encodeBatch, type HeaderEntry, RecordError, RecordReader } from '@naru/record';
import type { Task, TaskMemory } from '@naru/runtime/workers';
import { workerProgram } from '../../log/worker-program.ts';

/** Kafka's values of the header `__dlq.errors.message`, by which programs tell the causes apart. */
const causeMessages = {
  rejected: 'Offset rejected by client.',
  exhausted: 'Offset delivery count exceeded the threshold.',
} as const;

export type DeadLetterCause = keyof typeof causeMessages;

export interface Letter {
  readonly groupId: string;
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly deliveryCount: number;
  readonly cause: DeadLetterCause;
  /** The time of writing, so that the retention of the dead-letter topic does not count the record's age. */
  readonly timestampMs: number;
}

export interface CopyLimits {
  readonly letterBytesMax: number;
  readonly decodedBytesMax: number;
}

export const removedRecord = 'The record is no longer in the topic.';

function headersOf({ topic, partition, offset, groupId, deliveryCount, cause }: Letter): HeaderEntry[] {
  const message = causeMessages[cause];
  const values = { topic, partition, offset, group: groupId, 'delivery.count': deliveryCount, message };
  return Object.entries(values).map(([name, value]) => [`__dlq.errors.${name}`, Buffer.from(String(value))]);
}

/** A batch with a letter that names only the record's origin, and the reason if a copy was wanted (row 91). */
export function originLetter(letter: Letter, omission?: string): Uint8Array {
  const headers = headersOf(letter);
  if (omission !== undefined) headers.push(['__dlq.errors.copy.omitted', Buffer.from(omission)]);
  const records = [{ key: null, value: null, timestampMs: letter.timestampMs, headers }];
  return encodeBatch({ records, capacityBytes: 0 });
}

/** Returns one batch for each letter, so that a record that cannot be copied affects no other letter. */
export function copyLetters(batch: Uint8Array, letters: readonly Letter[], limits: CopyLimits): Uint8Array[] {
  const wanted = new Map(letters.map((letter) => [letter.offset, letter]));
  const copies = new Map<Letter, Uint8Array>();
  let omission = removedRecord;
  try {
    const reader = new RecordReader(batch, new DecodeBudget(limits.decodedBytesMax, limits.decodedBytesMax));
    while (copies.size < wanted.size && reader.next()) {
      const letter = wanted.get(reader.offset);
      if (letter !== undefined) copies.set(letter, copyOf(reader, letter, limits.letterBytesMax));
    }
  } catch (error) {
    if (!(error instanceof RecordError)) throw error;
    omission = `The record cannot be decoded: ${error.message}.`;
  }
  return letters.map((letter) => copies.get(letter) ?? originLetter(letter, omission));
}

function copyOf({ key, value, headers, header }: RecordReader, letter: Letter, bytesMax: number): Uint8Array {
  // Clients read the last header of a name, so a record cannot forge its origin.
  const records = [{ key, value, timestampMs: letter.timestampMs, headers: [...headers, ...headersOf(letter)] }];
  let copy = encodeBatch({ records, capacityBytes: 0 });
  // The record may have fitted into its own topic only because it was compressed.
  if (copy.length > bytesMax) copy = encodeBatch({ records, compression: header.compression });
  if (copy.length <= bytesMax) return copy;
  return originLetter(letter, `The copy has ${copy.length} bytes, and the dead-letter topic accepts ${bytesMax}.`);
}

/** Replaces the batch at the start of the memory with the result of `copyLetters`, and returns its length. */
export const copyLettersTask: Task<CopyLimits & { readonly letters: readonly Letter[] }, number> = {
  name: 'copy-dead-letters',
  program: workerProgram,
  lane: 'background',
  run: (input, memories) => {
    const memory = memories[0] as TaskMemory;
    const copies = Buffer.concat(copyLetters(memory.bytes, input.letters, input));
    return copies.copy(memory.reserve(copies.length));
  },
};
