// Refuses the arguments of a send that ask for something that it would not do. Other additional fields are harmless
// and common, as in `{ ...consumed, topic }`.
import { resembles } from '../mistaken-names.ts';
import { isObject, mustBe } from '../usage.ts';
import type { SendOptions } from './producer-options.ts';

type Fields = Readonly<Record<string, unknown>>;

const recordFields = ['topic', 'partition', 'key', 'value', 'timestamp', 'headers'];
const sendOptions = ['timeoutMs', 'signal'];
/** The names with which job queues delay, repeat or replace a job. */
const schedulingName =
  /^(delay(ed|ms|millis|s|secs?|seconds|minutes|until)?|(run|send|deliver|process|due|scheduled?)?at|(run|start)after|repeat(every)?|every|cron|schedule|jobid)$/i;
/** Options hold no data of the application, so the beginning of a name is enough. */
const schedulingOption = /^(delay|due|repeat|every|schedule)/i;
const useSchedule = 'to send it later, repeatedly or with an id, use producer.schedule(record, { delayMs })';

/** What each additional field of a record resembles. Records of one program have the same few names. */
const meanings = new Map<string, string>();
/** An application that passes its data as fields may have any number of names. */
const meaningsMax = 1_000;

/** Returns the field or option that the name resembles, `schedule` for any option of `schedule`, or else ''. */
function meaningOf(name: string): string {
  let meaning = meanings.get(name);
  if (meaning !== undefined) return meaning;
  const isScheduling =
    schedulingName.test(name.replaceAll('_', '')) || resembles(name, 'delayMs') || resembles(name, 'everyMs');
  meaning = isScheduling ? 'schedule' : ([...recordFields, ...sendOptions].find((one) => resembles(name, one)) ?? '');
  if (meanings.size >= meaningsMax) meanings.clear();
  meanings.set(name, meaning);
  return meaning;
}

function isGiven(value: unknown): boolean {
  return value !== undefined && value !== null;
}

function refuse(call: string, kind: string, name: string, fix: string): never {
  throw new TypeError(`${call} ignores the unknown ${kind} '${name}', so the record was not sent; ${fix}`);
}

/** Throws a `TypeError`. `timing` has the options of `schedule`, if that is the call. */
export function checkRecordFields(record: object, timing?: object): void {
  // This loop allocates nothing, and only an additional field costs a lookup.
  for (const name in record) {
    if (name === 'topic' || name === 'value' || name === 'key') continue;
    if (name === 'headers' || name === 'partition' || name === 'timestamp') continue;
    if (timing !== undefined || meaningOf(name) !== '') checkField(record as Fields, name, timing as Fields);
  }
}

function checkField(record: Fields, name: string, timing: Fields | undefined): void {
  if (!isGiven(record[name])) return;
  const meaning = meaningOf(name);
  const call = timing === undefined ? 'send' : 'schedule';
  if (recordFields.includes(meaning)) {
    if (record[meaning] === undefined) refuse(call, 'record field', name, `did you mean '${meaning}'?`);
  } else if (timing === undefined) {
    const fix = meaning === 'schedule' ? useSchedule : `pass it as an option: send(record, { ${meaning} })`;
    refuse(call, 'record field', name, fix);
  } else if (meaning !== '' || name === 'id' || name === 'timeZone' || name === 'reschedule') {
    // A listed record has its former time in `dueAt`, and may be scheduled again.
    if (name === 'dueAt' || isGiven(timing[name])) return;
    refuse(call, 'record field', name, 'options are the second argument: schedule(record, { id, delayMs })');
  }
}

/** Throws a `TypeError`. */
export function checkSendOptions(options: SendOptions | undefined, record: unknown): void {
  if (!isObject(options)) return;
  const { timeoutMs, signal } = options as Fields;
  if (isGiven(timeoutMs) && !(typeof timeoutMs === 'number' && timeoutMs > 0)) {
    const value = typeof timeoutMs === 'number' ? timeoutMs : `type ${typeof timeoutMs}`;
    const fix = 'pass a positive number to wait for less than delivery.timeout.ms';
    throw new TypeError(`send ignores a timeoutMs of ${value}, so the record was not sent; ${fix}`);
  }
  mustBe(
    !isGiven(signal) || typeof Object(signal).addEventListener === 'function',
    "send ignores a 'signal' that is not an AbortSignal, so the record was not sent; pass the signal of an AbortController",
  );
  checkNoScheduling('send', options);
  for (const name in options) {
    const meaning = meaningOf(name);
    if (meaning === '' || !isGiven((options as Fields)[name])) continue;
    const isOption = sendOptions.includes(meaning);
    if (Object(isOption ? options : record)[meaning] !== undefined) continue;
    const fix = isOption ? "its options are 'timeoutMs' and 'signal'" : `'${meaning}' is a field of the record`;
    refuse('send', 'option', name, fix);
  }
}

/** Throws a `TypeError` if an argument after the records asks for a delay or a repetition. */
export function checkNoScheduling(call: string, options: unknown): void {
  if (!isObject(options)) return;
  for (const name in options) {
    if (isGiven(options[name]) && (meaningOf(name) === 'schedule' || schedulingOption.test(name)))
      refuse(call, 'option', name, useSchedule);
  }
}
