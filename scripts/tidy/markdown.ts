import type { Page } from './repository.ts';

/** A piece of a page with the line where it begins. */
export interface PagePart {
  readonly text: string;
  readonly line: number;
  /** Whether it is in a code block. */
  readonly isBlock: boolean;
}

/** Lines of a page without the fences of its code blocks. */
export function linesOf({ text }: Page): PagePart[] {
  let fence: string | undefined;
  return text.split('\n').flatMap((line, i) => {
    const mark = /^\s*(```+|~~~+)/.exec(line)?.[1];
    if (mark === undefined || (fence !== undefined && !mark.startsWith(fence)))
      return [{ text: line, line: i + 1, isBlock: fence !== undefined }];
    fence = fence === undefined ? mark : undefined;
    return [];
  });
}

const codeSpan = /(?<!`)(`+)(?!`)(.+?)(?<!`)\1(?!`)/g;

/** Code spans, and the lines of code blocks; a line that ends with a backslash is joined with the next one. */
export function codeOf(page: Page): PagePart[] {
  const parts: PagePart[] = [];
  for (const { text, line, isBlock } of linesOf(page)) {
    const previous = parts.at(-1);
    if (!isBlock) {
      for (const [, , code = ''] of text.matchAll(codeSpan)) parts.push({ text: code, line, isBlock });
    } else if (previous?.isBlock && previous.text.endsWith('\\')) {
      parts[parts.length - 1] = { ...previous, text: previous.text.slice(0, -1) + text };
    } else {
      parts.push({ text, line, isBlock });
    }
  }
  return parts;
}

/** The text without code, in which `[a](b)` is a link. */
export function withoutCodeSpans(text: string): string {
  return text.replaceAll(codeSpan, '');
}

/** Returns the anchors of a page: those that GitHub derives from headings, and explicit HTML anchors. */
export function anchorsOf(page: Page): ReadonlySet<string> {
  const anchors = new Set<string>();
  for (const { text, isBlock } of linesOf(page)) {
    if (isBlock) continue;
    for (const [, id] of text.matchAll(/<\w+ [^>]*\b(?:id|name)="([^"]+)"/g)) anchors.add(id as string);
    const heading = /^ {0,3}#{1,6}\s+(.*?)(?:\s+#+)?\s*$/.exec(text)?.[1];
    if (heading === undefined) continue;
    const slug = slugOf(heading);
    let anchor = slug;
    for (let copy = 1; anchors.has(anchor); copy++) anchor = `${slug}-${copy}`;
    anchors.add(anchor);
  }
  return anchors;
}

/** The anchor that GitHub derives from a heading. */
export function slugOf(heading: string): string {
  return heading
    .replaceAll(/!?\[([^\]]*)\]\([^)]*\)/g, '$1')
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{M}\p{N}\p{Pc}\- ]/gu, '')
    .replaceAll(' ', '-');
}
