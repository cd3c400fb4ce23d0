import type { Repository } from './repository.ts';

export const cataloguePath = 'docs/internals/failure-catalogue.md';

/** Two words of a comment may be separated by a line break. */
const blank = /(?:\s|\*|\/\/)+/.source;
const row = /\d+(?:[-–]\d+)?/.source;
const citation = new RegExp(
  `\\b(?:rows${blank}(${row}(?:(?:,${blank}and|,|${blank}and)${blank}${row})*)|row${blank}(\\d+))\\b`,
  'gi',
);

/** Reports citations such as `row 7` or `rows 39–42, 57 and 63` that have no heading in the failure catalogue. */
export function missingRows({ sources, pages }: Repository): string[] {
  const catalogue = pages.find((page) => page.path === cataloguePath)?.text ?? '';
  const known = new Set(Array.from(catalogue.matchAll(/^### Row (\d+):/gm), (match) => Number(match[1])));
  return [...sources, ...pages].flatMap(({ path, text }) =>
    [...text.matchAll(citation)].flatMap((match) => {
      const missing = rowsCitedIn(match[0]).filter((number) => !known.has(number));
      if (missing.length === 0) return [];
      const line = text.slice(0, match.index).split('\n').length;
      return [`${path}:${line}: ${cataloguePath} has no row ${missing.join(', ')}: correct the number or add the row`];
    }),
  );
}

export function rowsCitedIn(text: string): number[] {
  return [...text.matchAll(citation)].flatMap((match) => numbersOf(match[1] ?? (match[2] as string)));
}

/** `39-42, 57 and 63` → 39, 40, 41, 42, 57, 63. */
function numbersOf(text: string): number[] {
  return Array.from(text.matchAll(/(\d+)(?:[-–](\d+))?/g)).flatMap(([, first, last = first]) =>
    Array.from({ length: Number(last) - Number(first) + 1 }, (_, i) => Number(first) + i),
  );
}
