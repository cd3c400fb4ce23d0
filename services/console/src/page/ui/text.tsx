import type { VNode } from 'preact';
import { exactTimeText, timeText } from '../format.ts';
import { groupHref, topicHref } from '../router.ts';

/**
 * Characters that are invisible or change the display order of other characters. Line breaks and tabs are exempt
 * because they are common, and joiners because some scripts and emoji need them.
 */
const unseen =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: it looks for them.
  /([\u0000-\u0008\u000b-\u001f\u007f-\u009f\u00ad\u061c\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ufeff])/;

const codeOf = (character: string): string =>
  `U+${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}`;

/** Returns the text as it appears on one line of the page, which is a form that the user can type. */
export const visibleText = (value: string): string =>
  value.replace(new RegExp(unseen, 'g'), codeOf).replace(/\s+/g, ' ').trim();

/** Shows untrusted text literally, with invisible characters as code points. */
export function Text({ value }: { readonly value: string }): VNode {
  return (
    <>{value.split(unseen).map((part, i) => (i % 2 === 0 ? part : <span class="control">{codeOf(part)}</span>))}</>
  );
}

/** Shows an identifier, which wraps at its separators. */
export function Name({ value }: { readonly value: string }): VNode {
  return (
    <bdi class="name">
      {value.split(/(?<=[a-zA-Z][._/]|,)/).map((part) => (
        <>
          <Text value={part} />
          <wbr />
        </>
      ))}
    </bdi>
  );
}

export function TopicLink({ name }: { readonly name: string }): VNode {
  return (
    <a href={topicHref(name)}>
      <Name value={name} />
    </a>
  );
}

export function GroupLink({ id }: { readonly id: string }): VNode {
  return (
    <a href={groupHref(id)}>
      <Name value={id || '(empty id)'} />
    </a>
  );
}

/** Shows a time in short form, with the exact time as its tooltip. */
export function Time({ ms }: { readonly ms: number }): VNode {
  const iso: string | null = new Date(ms).toJSON();
  return iso === null ? (
    <span>{ms}</span>
  ) : (
    <time dateTime={iso} title={exactTimeText(ms)}>
      {timeText(ms)}
    </time>
  );
}
