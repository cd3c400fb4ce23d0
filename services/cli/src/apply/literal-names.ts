/**
 * Recognizes names that are probably meant as patterns, and suggests the spelling of the file. Most of them can match
 * as literal names, so they cannot be mistakes.
 */
import type { AclBinding, QuotaEntity } from '@naru/client';
import { quoted, resourceKeys } from './cluster-file.ts';

const everyName = /^(\^?\.?\*+\$?|<default>)$/;
/** The subject of a wildcard certificate is a real name. */
const severalNames = /(?<!CN=)\*|CN=\*(?!\.)|[,;]\s*User:/;

export function aclWarnings({ pattern, entry: { principal } }: AclBinding): string[] {
  const user = bareUser(principal);
  const meant = `User:${everyName.test(user) ? '*' : user}`;
  const remedy = namesSeveral(user)
    ? "list each user, or for all users write principal: 'User:*'"
    : meant !== principal && `write principal: ${yamlText(meant)}`;
  return [...warning(principal, remedy), ...resourceWarnings(pattern)];
}

function resourceWarnings({ type, name, patternType }: AclBinding['pattern']): string[] {
  if (name === '*' && patternType === 'literal') return [];
  const [key, bare] = [resourceKeys[type], name.trim()];
  const prefix = /^\^?([^*?|[(\\]+)\*+\$?$/.exec(bare.replaceAll('\\..*', '.*').replaceAll('\\.', '.'))?.[1];
  let remedy: string;
  if (everyName.test(bare)) remedy = `write ${key}: '*' and patternType: literal`;
  // `shop-.*` is a regular expression, whereas the dot in `shop.*` is probably a separator.
  else if (prefix) remedy = `write ${key}: ${yamlText(prefix.replace(/(?<=[-_.])\.$/, ''))} and patternType: prefixed`;
  else if (bare !== name && bare !== '' && !bare.includes('*')) remedy = `write ${key}: ${yamlText(bare)}`;
  else if (bare.includes('*')) remedy = 'list each name, or use a prefix with patternType: prefixed';
  else return [];
  return warning(name, remedy);
}

export function quotaWarnings(entity: QuotaEntity): string[] {
  return (['user', 'clientId'] as const).flatMap((key) => {
    const name = entity[key];
    if (name === undefined || name === null) return [];
    const bare = key === 'user' ? bareUser(name) : name.trim();
    const asDefault = `for the default quota write ${key}: null`;
    if (everyName.test(bare)) return warning(name, asDefault);
    if (namesSeveral(bare)) return warning(name, `list each name, or ${asDefault}`);
    return warning(name, bare !== name && bare !== '' && `write ${key}: ${yamlText(bare)}`);
  });
}

function bareUser(name: string): string {
  return name.replace(/^(\s*User:)+/i, '').trim();
}

function namesSeveral(name: string): boolean {
  return !everyName.test(name) && severalNames.test(name);
}

function warning(name: string, remedy: string | false): string[] {
  return remedy === false ? [] : [`${quoted(name)} is taken literally; ${remedy}`];
}

function yamlText(text: string): string {
  return /['\p{C}]/u.test(text) ? JSON.stringify(text) : `'${text}'`;
}
