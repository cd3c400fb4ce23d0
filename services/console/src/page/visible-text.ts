import { h } from './dom.ts';

/**
 * Characters that are invisible or change the display order of other characters. Line breaks and tabs are exempt
 * because they are common, and joiners because some scripts and emoji need them.
 */
const unseen =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: it looks for them.
  /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u00ad\u061c\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ufeff]/g;

/** Renders untrusted text literally, with invisible characters shown as code points. */
export function visible(text: string): (Node | string)[] {
  const parts: (Node | string)[] = [];
  let end = 0;
  for (const { index, 0: character } of text.matchAll(unseen)) {
    if (index > end) parts.push(text.slice(end, index));
    parts.push(h('span', { class: 'control' }, nameOf(character)));
    end = index + character.length;
  }
  if (end < text.length) parts.push(text.slice(end));
  return parts;
}

function nameOf(character: string): string {
  return `U+${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}`;
}
