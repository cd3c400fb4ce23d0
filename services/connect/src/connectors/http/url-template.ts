import { DataError } from '../../api/errors.ts';
import { wellFormed } from '../key-bytes.ts';

const placeholders = /\$\{([^}]*)\}/g;

export function placeholdersOf(template: string): string[] {
  return Array.from(template.matchAll(placeholders), ([, name = '']) => name);
}

/** Checks a URL with placeholders. The result does not quote the URL, which may contain a token. */
export function templateProblem(template: string, names: readonly string[]): string | undefined {
  const [, authority] = /^https?:\/\/([^/\\?#\s]+)\S*$/i.exec(template) ?? [];
  if (authority?.includes('$')) return 'a placeholder may be only in the path or the query';
  if (authority === undefined || !URL.canParse(template)) return 'write a URL that starts with http:// or https://';
  if (authority.includes('@')) return "move the credentials to 'http.user' and 'http.password'";
  const unknown = placeholdersOf(template).find((name) => !names.includes(name));
  return unknown === undefined ? undefined : `'${unknown}' is not a placeholder: use ${names.join(' or ')}`;
}

/** Replaces the placeholders. A value cannot change the structure of the URL. */
export function fillTemplate(template: string, textFor: (name: string) => string): string {
  return template.replace(placeholders, (_, name: string, at: number) => {
    const text = textFor(name);
    // These would address the parent of the resource, even with percent-encoding.
    if (/^\.{0,2}$/.test(text) && template.lastIndexOf('?', at) < 0) {
      throw new DataError(`the ${name} '${text}' cannot be a part of the path of 'http.url'`);
    }
    return encodeURIComponent(wellFormed(text));
  });
}
