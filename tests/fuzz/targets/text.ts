import assert from 'node:assert';
import { decodeText, TextError } from '@naru/runtime/text';
import { decoded, type FuzzTarget, textSeeds } from '../target.ts';

const sample = '\ufeffgröße=€ 😀\r\n';

/** The bytes of any text file. Text that is accepted must be exactly what they encode. */
export const target: FuzzTarget = {
  isLocal: true,
  seeds: [
    ...textSeeds(sample, sample.slice(1)),
    Buffer.from(sample, 'utf16le'),
    Buffer.from(sample, 'utf16le').swap16(),
  ],
  check: (input) => {
    const text = decoded(() => decodeText(input), TextError);
    if (text === undefined) return false;
    const marked = `\ufeff${text}`;
    const utf16 = Buffer.from(marked, 'utf16le');
    const forms = [Buffer.from(text), Buffer.from(marked), utf16, Buffer.from(utf16).swap16()];
    assert.ok(forms.some((form) => form.equals(input)));
    assert.ok(text.isWellFormed() && !text.includes('\0'));
    return true;
  },
};
