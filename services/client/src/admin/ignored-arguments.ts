// JavaScript has no compiler that finds a misnamed field, so the default of the intended field would silently apply.
import type { ClientLogger } from '../logger.ts';
import { mustBe } from '../usage.ts';
import type { NewAcl } from './acl-results.ts';

/** The fields of `AdminCallOptions`. */
export const callOptions = ['timeoutMs', 'validateOnly', 'signal'];

function unknownFields(value: unknown, known: readonly string[]): [name: string, value: unknown][] {
  return Object.entries(value ?? {}).filter(([name, field]) => field !== undefined && !known.includes(name));
}

/** Only warns, because a program may pass objects that also have fields of its own. */
export function warnOfUnknownFields(
  logger: ClientLogger,
  call: string,
  values: readonly unknown[],
  known: readonly string[],
): void {
  const names = new Set(values.flatMap((value) => unknownFields(value, known).map(([name]) => name)));
  if (names.size > 0)
    logger.warn({}, `${call} ignores ${[...names].join(', ')}; the valid fields are ${known.join(', ')}`);
}

/** Each pattern matches the `name=value` of an unknown field that asks for a restriction. Numbers are Kafka's codes. */
const asksFor = {
  deny: /=den(y|ied)$|^(is_?)?den(y|ied)=true$|^(is_?)?allow(ed)?=false$|^permission\w*=2$/i,
  host: /^\w*(host|ip|address)\w*=(\d{1,3}\.\d{1,3}\.(\d{1,3}[./]|\*|$)|([\da-f]{0,4}:){2})/i,
  prefix: /=prefix(ed)?$|^(is_?)?prefix(ed)?=true$|pattern_?type=4$/i,
};

/** Rejects an ACL that would permit more than its unknown fields ask for, and warns of other unknown fields. */
export function checkUnknownAclFields(logger: ClientLogger, acls: readonly NewAcl[]): void {
  const parts: readonly [of: (acl: NewAcl) => unknown, known: readonly string[]][] = [
    [(acl) => acl, ['pattern', 'entry']],
    [({ pattern }) => pattern, ['type', 'name', 'patternType']],
    [({ entry }) => entry, ['principal', 'host', 'operation', 'permissionType']],
  ];
  for (const acl of acls) {
    const { permissionType, host } = acl.entry;
    const unknown = parts.flatMap(([of, known]) => unknownFields(of(acl), known));
    const reject = (restriction: RegExp, fix: string): void => {
      const [name] = unknown.find(([key, value]) => restriction.test(`${key}=${textOf(value)}`)) ?? [];
      mustBe(name === undefined, `createAcls would ignore '${name}' and permit too much; write ${fix}`);
    };
    if (permissionType === undefined) reject(asksFor.deny, "entry: { permissionType: 'deny' }");
    if (permissionType !== 'deny' && host === undefined) reject(asksFor.host, "entry: { host: '10.0.0.1' }");
    if (permissionType === 'deny' && !acl.pattern.patternType)
      reject(asksFor.prefix, "pattern: { patternType: 'prefixed' }");
  }
  for (const [of, known] of parts) warnOfUnknownFields(logger, 'createAcls', acls.map(of), known);
}

function textOf(value: unknown): string {
  const [first] = [value].flat();
  return typeof first === 'object' ? '' : String(first);
}
