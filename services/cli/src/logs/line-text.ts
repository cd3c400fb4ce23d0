import { styleText } from 'node:util';
import type { Level, LogLine } from './log-line.ts';

/**
 * Formats a line for human readers, with the time, node, level, message and fields. The stack trace of an error follows
 * on separate lines.
 */
export function readableText({ node, timeMs, level, content }: LogLine, nodeWidth: number): string {
  const isText = typeof content === 'string';
  const time = isText || timeMs === undefined ? '' : new Date(timeMs).toISOString();
  const start = `${time.padEnd(24)} ${visible(node).padEnd(nodeWidth)} ${levelTexts[level ?? 'none']} `;
  return isText
    ? `${start}${visible(content)}\n`
    : `${start}${visible(contentText(content))}\n${stackText(content.err)}`;
}

function contentText(content: Readonly<Record<string, unknown>>): string {
  const { level: _, time: __, name: ___, msg = '', ...fields } = content;
  let text = typeof msg === 'string' ? msg : JSON.stringify(msg);
  for (const name in fields) text += `  ${name}=${valueText(fields[name])}`;
  return text;
}

/** Writes a line as JSON, always with the name of its node. */
export function jsonText({ node, content }: LogLine): string {
  const object = typeof content === 'string' ? { name: node, msg: content } : { name: node, ...content };
  return `${visible(JSON.stringify(object))}\n`;
}

/**
 * Control characters and bidirectional marks. Logs contain user input, such as topic names and client IDs, which must
 * not be able to control the terminal.
 */
const special = /[\p{Cc}\u2028\u2029\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu;

/** Replaces special characters by their escapes in JSON. */
function visible(text: string): string {
  return text.replace(special, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

function valueText(value: unknown): string {
  if (isError(value)) return JSON.stringify(value.message);
  const isPlain = typeof value === 'string' && /^[^\s"=]+$/.test(value);
  return isPlain ? value : JSON.stringify(value);
}

function stackText(error: unknown): string {
  if (!isError(error) || typeof error.stack !== 'string') return '';
  const frames = error.stack.split('\n').filter((line) => /^\s+at /.test(line));
  return frames.map((line) => `    ${visible(line.trim())}\n`).join('');
}

/** Errors are logged with type, message and stack. */
function isError(value: unknown): value is { readonly message: string; readonly stack?: unknown } {
  return typeof value === 'object' && value !== null && 'message' in value && 'stack' in value;
}

/** Colours are used only if standard output is a terminal that supports them. */
const levelTexts: Readonly<Record<Level | 'none', string>> = {
  debug: styleText('dim', 'debug', { stream: process.stdout }),
  info: styleText('green', 'info ', { stream: process.stdout }),
  warn: styleText('yellow', 'warn ', { stream: process.stdout }),
  error: styleText('red', 'error', { stream: process.stdout }),
  none: '     ',
};
