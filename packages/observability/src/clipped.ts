const lengthMax = 1_000;

/** Shortens a text that a client has chosen. The result is a copy, because a slice would keep the whole text alive. */
export function clipped(text: string): string {
  return text.length <= lengthMax ? text : `${Buffer.from(text.slice(0, lengthMax))}…`;
}
