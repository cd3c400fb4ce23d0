/** The values of `ShareAcknowledgement.type` in `shares.proto`. */
export const ackTypes = {
  gap: 0,
  accept: 1,
  release: 2,
  reject: 3,
  renew: 4,
  return: 5,
  deadLettered: 6,
  postpone: 7,
  isolate: 8,
} as const;
