// Announcements and warnings come from topics and files that an operator can write.
import { isObject } from '../storage/state-log.ts';

/** Returns an object without fields if the text is no JSON object. */
export function fieldsIn(text: string): Record<string, unknown> {
  try {
    const value: unknown = JSON.parse(text);
    return isObject(value) ? value : {};
  } catch {
    return {};
  }
}

export const isTexts = (list: unknown): boolean => Array.isArray(list) && list.every((one) => typeof one === 'string');

export const isCounts = (list: unknown): boolean =>
  Array.isArray(list) && list.every((one) => Number.isSafeInteger(one) && one >= 0);
