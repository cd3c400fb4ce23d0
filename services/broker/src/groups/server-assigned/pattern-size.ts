/** `\pL` has hundreds of ranges, which the library copies and sorts wherever the class occurs. */
const unicodeClassSize = 200;
/** The library folds the case of a range character by character. This many take as long as one instruction. */
const foldedPerInstruction = 15;
/** Unicode has no letters with case beyond its second plane, and the library skips that part of a range. */
const foldedCodeMax = 0x1ffff;

// The tokens must be those of RE2. Otherwise a repetition could hide in what only looks like a character class.
const unicodeClass = String.raw`\\[pP](?:\{[\w^]*\}|.)`;
const character = String.raw`\\x\{\w*\}|\\x..|\\[0-7]{1,3}|\\.|.`;
const classItem = String.raw`\[:\^?[a-z]+:\]|\\[dswDSW]|(${unicodeClass})|(${character})(?:-(?!\])(${character}))?`;
const classItems = new RegExp(classItem, 'gsu');
const tokens = new RegExp(
  [
    String.raw`\{(?<min>\d{1,4})(?:,(?<max>\d{0,4}))?\}`,
    // A repetition after flags or an empty quotation applies to what precedes them.
    String.raw`(?<suffix>[*+?]|\(\?[imsU-]*\)|\\Q.*?(?:\\E|$))`,
    String.raw`\[\^?(?<items>(?:${classItem})(?:(?!\])(?:${classItem}))*)\]?`,
    `(?<unicode>${unicodeClass})`,
    character,
  ].join('|'),
  'gsu',
);

/**
 * Estimates the cost of compiling a pattern in the syntax of RE2, as the number of characters in a plain pattern of the
 * same cost. The library reports the size of a program only after it has spent the time and the memory.
 */
export function patternSize(source: string): number {
  const ignoresCase = /\(\?[msU]*i/.test(source);
  const groupStarts: number[] = [];
  // A class is parsed once, however often it is repeated.
  let [size, operandSize, classesSize] = [0, 0, 0];
  for (const { 0: token, groups = {} } of source.matchAll(tokens)) {
    const { min, max, suffix, items, unicode } = groups;
    if (min !== undefined || suffix !== undefined) {
      const added = suffix?.length ?? operandSize * Math.max(0, Number(max || min) - 1) + 1;
      size += added;
      operandSize += added;
    } else {
      if (token === '(') groupStarts.push(size);
      size++;
      operandSize = token === ')' ? size - (groupStarts.pop() ?? 0) : 1;
      if (items !== undefined) classesSize += classSize(items, ignoresCase);
      if (unicode !== undefined) classesSize += unicodeClassSize;
    }
    // The difference of two infinite sizes would not be a number.
    if (size === Number.POSITIVE_INFINITY) break;
  }
  return size + classesSize;
}

function classSize(items: string, ignoresCase: boolean): number {
  let size = 0;
  for (const [, unicode, first = '', last] of items.matchAll(classItems)) {
    if (unicode !== undefined) size += unicodeClassSize;
    if (ignoresCase && last !== undefined) size += Math.max(0, codeOf(last) - codeOf(first)) / foldedPerInstruction;
  }
  return size;
}

/** The other escapes stand for small codes, so the code of the backslash is close enough. */
function codeOf(text: string): number {
  const code = text.startsWith('\\x{') ? Number.parseInt(text.slice(3), 16) || 0 : text.codePointAt(0)!;
  return Math.min(code, foldedCodeMax);
}
