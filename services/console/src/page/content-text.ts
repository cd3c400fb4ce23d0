import type { Content } from '../api-types.ts';
import { h } from './dom.ts';
import { bytesText } from './format.ts';
import { indentedJson } from './json-text.ts';
import { visible } from './visible-text.ts';

const previewLength = 200;
const bytesPerLine = 16;

/** A one-line preview of a key or value. */
export function preview(content: Content | null, nothing: string): HTMLElement {
  if (content === null) return h('span', { class: 'nothing' }, nothing);
  if (content.bytes === 0) return h('span', { class: 'nothing' }, 'empty');
  const { kind, text } = content;
  const start = kind === 'text' ? text.slice(0, previewLength).replace(/\s+/g, ' ') : hexOf(text.slice(0, 64));
  return h('span', { class: kind === 'text' ? 'user' : 'user hex' }, ...visible(start));
}

/** Shows a complete key or value. JSON is indented, and binary data is shown as a hex dump. */
export function wholeText(content: Content | null, nothing: string): HTMLElement {
  if (content === null) return h('p', { class: 'nothing' }, nothing);
  if (content.bytes === 0) return h('p', { class: 'nothing' }, 'empty');
  const { kind, text } = content;
  const shown = kind === 'text' ? ((content.isCut ? undefined : indentedJson(text)) ?? text) : hexDump(text);
  return h('pre', { class: 'user', tabindex: 0 }, ...visible(shown));
}

export function sizeOf({ bytes, isCut, kind, text }: Content): string {
  const shown = kind === 'text' ? new Blob([text]).size : text.length / 2;
  return isCut ? `the first ${bytesText(shown)} of ${bytesText(bytes)}` : bytesText(bytes);
}

function hexOf(digits: string): string {
  return digits.match(/../g)?.join(' ') ?? '';
}

/** Formats offset, bytes and ASCII characters like `hexdump -C`. */
function hexDump(digits: string): string {
  const lines: string[] = [];
  for (let start = 0; start < digits.length; start += bytesPerLine * 2) {
    const part = digits.slice(start, start + bytesPerLine * 2);
    const characters = (part.match(/../g) ?? []).map((byte) => {
      const code = Number.parseInt(byte, 16);
      return code >= 0x20 && code < 0x7f ? String.fromCharCode(code) : '.';
    });
    const offset = (start / 2).toString(16).padStart(8, '0');
    lines.push(`${offset}  ${hexOf(part).padEnd(bytesPerLine * 3)} ${characters.join('')}`);
  }
  return lines.join('\n');
}
