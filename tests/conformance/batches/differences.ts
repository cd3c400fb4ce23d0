import { attributeBits, batchLayout } from '@naru/record';
import { type Case, casesOf, encode, nameOf } from './cases.ts';
import type { Outcome, Outcomes } from './observe.ts';

interface BatchDifference {
  readonly subject: string;
  readonly naru: string;
  readonly kafka: string;
  /** Returns the aspects of the outcomes that may differ for this reason. */
  excuses(sent: Case, naru: Outcome, kafka: Outcome): readonly (keyof Outcome)[] | false;
}

const isAccepted = ({ code }: Outcome): boolean => code === 'NONE';

/** The documented rule, applied to the bytes that were sent. */
function staysUndecoded(sent: Case): boolean {
  const nowMs = 1_800_000_000_000;
  const batch = encode(sent, nowMs);
  if ((batch.readInt16BE(batchLayout.attributes) & attributeBits.compression) === 0) return false;
  const firstMs = Number(batch.readBigInt64BE(batchLayout.baseTimestamp)) - nowMs;
  const largestMs = Number(batch.readBigInt64BE(batchLayout.maxTimestamp)) - nowMs;
  const isCurrent = -10_000 <= firstMs && firstMs <= largestMs && largestMs <= 10_000;
  return sent.topic === 'stamped' || (isCurrent && ['default', 'unlimited'].includes(sent.topic));
}

/** The intended differences from Apache Kafka. `npm run generate` writes them into the manual. */
export const batchDifferences: readonly BatchDifference[] = [
  {
    subject: 'A compressed batch that [stays undecoded](../concepts/timestamps.md#compressed-batches)',
    naru: 'Keeps the largest timestamp of its header. A search does not find a later record in it, the limits apply only to the header, and a wrong number of records is not noticed',
    kafka: 'Corrects the header, and checks every record',
    excuses: (sent, naru) =>
      isAccepted(naru) &&
      staysUndecoded(sent) &&
      /Timestamp|countAndDelta/.test(sent.field) && ['code', 'stored', 'found'],
  },
  {
    subject: 'A batch that cannot be decompressed',
    naru: 'Accepted, unless the topic is compacted or has `check.records=true`',
    kafka: 'Refused',
    excuses: ({ change, topic }, naru) =>
      change === 'otherCodec' && topic !== 'compacted' && isAccepted(naru) && ['code'],
  },
  {
    subject: 'A timestamp or a producer id beyond 2^53, such as a time in nanoseconds',
    naru: 'Refused, because a log cannot store it',
    kafka: 'Accepted if the limits of the topic allow it',
    excuses: (sent, naru, kafka) =>
      naru.code === 'INVALID_TIMESTAMP' &&
      (/huge|unreadable/.test(`${kafka.served}`) || sent.field === 'baseTimestamp') &&
      nameOf(sent).includes('nanoseconds') && ['code', 'badRecords'],
  },
  {
    subject: 'A batch whose base offset is above 0, or that is marked as LogAppendTime in a topic of that type',
    naru: 'Accepted',
    kafka: 'Refused',
    excuses: ({ field, change, topic }, naru) =>
      isAccepted(naru) && (field === 'baseOffset' || (change === 'logAppendTime' && topic === 'stamped')) && ['code'],
  },
  {
    subject: 'The records of a batch do not have consecutive offsets',
    naru: 'Renumbers them, unless the batch stays undecoded',
    kafka: 'Stores them as they are, or refuses a compressed batch',
    excuses: (sent, naru) =>
      sent.field === 'records' &&
      isAccepted(naru) &&
      (naru.served !== 'unreadable' || staysUndecoded(sent)) && ['code', 'served', 'found'],
  },
  {
    subject: 'Unassigned bits in the attributes of a batch',
    naru: 'Are kept',
    kafka: 'Are cleared if the header changes',
    excuses: ({ change }, naru, kafka) =>
      change === 'unassigned' &&
      naru.stored?.replace(/(?<=attributes )\d+/, (bits) => `${Number(bits) & 0x7f}`) === kafka.stored && ['stored'],
  },
  {
    subject: 'The error for a batch with a wrong length, format, offset, attribute or sequence number',
    naru: 'Names the first fault in the order of its own checks',
    kafka: 'May have another code, including UNKNOWN_SERVER_ERROR',
    excuses: ({ field }, naru, kafka) =>
      !isAccepted(naru) &&
      !isAccepted(kafka) &&
      /^(batchLength|magic|baseOffset|attributes|producerId|records)$/.test(field) && ['code', 'badRecords'],
  },
  {
    subject: 'The search for the largest timestamp, if no record has a timestamp',
    naru: 'Finds no offset',
    kafka: 'Can return the first offset',
    excuses: (_, naru, kafka) => naru.found === kafka.found?.replace(/\d+@-1$/, '-1@-1') && ['found'],
  },
];

/** Describes the results that differ without a listed reason. */
export function unlisted(seed: number, ofNaru: Outcomes, ofKafka: Outcomes): string[] {
  return casesOf(seed).flatMap((sent) => unlistedOf(sent, ofNaru[nameOf(sent)]!, ofKafka[nameOf(sent)]!));
}

function unlistedOf(sent: Case, naru: Outcome, kafka: Outcome): string[] {
  const excused = batchDifferences.flatMap(({ excuses }) => excuses(sent, naru, kafka) || []);
  return ((naru.code === kafka.code ? Object.keys(kafka) : ['code']) as (keyof Outcome)[])
    .filter((aspect) => naru[aspect] !== kafka[aspect] && !excused.includes(aspect))
    .map((aspect) => `${nameOf(sent)}: ${aspect} is ${naru[aspect]} instead of ${kafka[aspect]}`);
}
