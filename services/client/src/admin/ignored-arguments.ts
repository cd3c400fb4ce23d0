// Refuses fields that a call would ignore although they are evidently meant for it. A program may pass objects that
// also have fields of its own.
import { plainName, resembles } from '../mistaken-names.ts';
import { isObject, mustBe } from '../usage.ts';
import type { NewAcl } from './acl-results.ts';

/** The fields of `AdminCallOptions`. */
export const callOptions = ['timeoutMs', 'validateOnly', 'signal'];

/** The plain names that other clients and tools have for a field. */
const otherNames: Readonly<Record<string, RegExp>> = {
  validateOnly: /^(dryrun|validate)$/,
  isolationLevel: /^readcommitted$/,
  password: /^(pwd|passwd|secret)$/,
  replicationFactor: /^(replicas|rf)$/,
  configs: /^(settings$|retention|cleanup|compact|mininsync)/,
  set: /^(config|settings$|entries$|limits$|quotas?$|values$|ops$)/,
  remove: /^(delete|unset)$/,
};

function unknownFields(value: unknown, known: readonly string[]): [name: string, value: unknown][] {
  return Object.entries(value ?? {}).filter(([name, field]) => field !== undefined && !known.includes(name));
}

function isMeantAs(name: string, field: string): boolean {
  const given = plainName(name);
  if (resembles(name, field) || otherNames[field]?.test(given)) return true;
  // Programs share one object of options among calls, in which `requestTimeoutMs` may be meant for something else.
  if (callOptions.includes(field)) return false;
  const stem = plainName(field).replace(/m?s$/, '');
  return given.length >= 4 && (stem.startsWith(given) || (stem.length >= 4 && given.includes(stem)));
}

/** Throws a `TypeError` if one of the values has an unknown field in place of a known one. */
export function checkFields(call: string, values: readonly unknown[], known: readonly string[]): void {
  for (const value of values.filter(isObject)) {
    for (const [name] of unknownFields(value, known)) {
      const meant = known.find((field) => value[field] === undefined && isMeantAs(name, field));
      if (meant === undefined) continue;
      throw new TypeError(`${call} ignores ${name}; did you mean ${meant}? The valid fields are ${known.join(', ')}`);
    }
  }
}

/** Each pattern matches the `name=value` of an unknown field that asks for a restriction. Numbers are Kafka's codes. */
const asksFor = {
  deny: /=den(y|ied)$|^(is_?)?den(y|ied)=true$|^(is_?)?allow(ed)?=false$|^permission\w*=2$/i,
  host: /^\w*(host|ip|address)\w*=(\d{1,3}\.\d{1,3}\.(\d{1,3}[./]|\*|$)|([\da-f]{0,4}:){2})/i,
  prefix: /=prefix(ed)?$|^(is_?)?prefix(ed)?=true$|pattern_?type=4$/i,
};

/** Rejects an ACL that would permit more than its unknown fields ask for. */
export function checkUnknownAclFields(acls: readonly NewAcl[]): void {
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
  for (const [of, known] of parts) checkFields('createAcls', acls.map(of), known);
}

function textOf(value: unknown): string {
  const [first] = [value].flat();
  return typeof first === 'object' ? '' : String(first);
}
