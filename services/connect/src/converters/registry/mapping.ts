import type { SchemaType } from '@naru/schema-registry';
import type { FormatOptions, Formats, Reader, Writer } from '@naru/schema-registry/codecs';
import type { LossHandler } from '../../data/loss.ts';
import type { Schema } from '../../data/schema.ts';
import type { Binding } from './binding.ts';

export interface Version<T extends SchemaType> {
  readonly text: string;
  readonly format: Formats[T];
}

/** The mapping between Connect and one format. */
export interface Mapping<T extends SchemaType> {
  readonly type: T;
  readonly options?: FormatOptions;
  /** Returns the text to register for a schema, or for values without one. */
  schemaText(schema: Schema | undefined): string;
  /** Returns the text that Confluent's converter and version 0.3 register, where that is less exact. */
  plainText?(schema: Schema | undefined): string;
  /** Returns the text of a new version, if that depends on the earlier versions. The newest of them is the first. */
  nextText?(schema: Schema, versions: readonly Version<T>[]): string;
  bind(format: Formats[T], onLoss: LossHandler): Binding;
  /** Returns a binding with finer types, for values that those of `bind` cannot hold. It only reads. */
  bindFiner?(format: Formats[T], onLoss: LossHandler): Binding;
  /** These replace the encoding of the codec. */
  read?(reader: Reader<T>, bytes: Buffer): unknown;
  write?(writer: Writer<T>, native: unknown): Buffer;
}
