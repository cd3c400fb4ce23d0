import { isUtf8 } from 'node:buffer';
import { byteOrderMarkOf, decodeText } from '@naru/runtime/text';
import { ConfigError } from './config-error.ts';

/**
 * Decodes one of Java's configuration files. Without a byte-order mark, it is in UTF-8 or else in ISO-8859-1, as Kafka
 * reads it. Throws `ConfigError`.
 */
export function decodeJavaFile(bytes: Uint8Array): { readonly text: string; readonly isLatin1: boolean } {
  const isLatin1 = byteOrderMarkOf(bytes) === undefined && !isUtf8(bytes);
  try {
    // In the Encoding Standard, the label ISO-8859-1 means windows-1252.
    return { text: decodeText(isLatin1 ? Buffer.from(Buffer.from(bytes).toString('latin1')) : bytes), isLatin1 };
  } catch (error) {
    throw new ConfigError('', `the file cannot be read, because ${(error as Error).message}`);
  }
}
