/** Hosts for check-data.yml. Each is a folder, and all paths of a case are relative to that folder. */
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

interface DirectoryCase {
  readonly what: string;
  readonly node?: 'coordinator';
  /** The directories in the node's settings, and those in the inventory. The defaults are `old` and `new`. */
  readonly installed?: string;
  readonly planned?: string;
  /** A name with a final slash is a directory, `a>b` is a link to b, and `a=text` is a file with that text. */
  readonly files: readonly string[];
  /** Where the last run has seen `old`. */
  readonly record?: { readonly path: string; readonly mount: string } | null;
  readonly givenUp?: string;
  readonly result: RegExp;
}

const accepted = /: accepted, lost: \."/;
const namesBoth = /has data in \S+\/old, but the inventory gives it \S+\/new\..*give_up_dirs: \[\S+\/old\]/;
const isMissing = /has used \S+\/old, which is missing or unreadable, but the inventory gives it \S+\/new\./;
const running = 'run/naru/broker-1/';
const log = (directory: string, records = 'ab'): string => `${directory}/orders-0/0.log=${records}`;
const kept = { planned: 'old' };

export const directoryCases: readonly DirectoryCase[] = [
  { what: 'a running broker keeps its data', files: [log('old'), running], result: namesBoth },
  { what: 'a stopped broker keeps its data', files: [log('old')], result: namesBoth },
  { what: 'a coordinator keeps its data', node: 'coordinator', files: ['old/meta.json={}'], result: namesBoth },
  { what: 'quarantined records count as data', files: ['old/orders-0.1a-stray/0.log=a'], result: namesBoth },
  { what: 'a trailing slash is no change', planned: 'old/', files: [log('old'), running], result: accepted },
  { what: 'a link to the directory is no change', files: [log('old'), 'new>old', running], result: accepted },
  { what: 'directories can be added and reordered', planned: 'new,old', files: [log('old')], result: accepted },
  { what: 'a moved directory is accepted', files: [log('new')], result: accepted },
  { what: 'a complete copy is accepted', files: [log('old'), log('new')], result: accepted },
  { what: 'an incomplete copy is refused', files: [log('old'), log('new', 'a')], result: namesBoth },
  { what: 'a copy of a running broker is refused', files: [log('old'), log('new'), running], result: namesBoth },
  { what: 'a missing directory may be on an unmounted disk', files: ['new/'], result: isMissing },
  { what: 'an unreadable directory may have data', files: ['old=no directory'], result: isMissing },
  {
    what: 'the copy of one directory does not stand for another',
    installed: 'old,second',
    files: [log('second'), log('new')],
    result: isMissing,
  },
  {
    what: 'a directory that a rebalance has emptied can be removed',
    installed: 'old,new',
    files: ['old/meta.properties=broker.id=1', 'old/journal-format-03/', log('new'), running],
    result: accepted,
  },
  { what: 'a node that has never started can move', files: ['old/'], result: accepted },
  { what: 'a node can move after reset-data.yml', files: [], record: null, result: accepted },
  { what: 'data can be given up', files: [log('old')], givenUp: 'old/', result: /accepted, lost: broker-1/ },
  { what: 'a longer name is not given up', files: [log('old')], givenUp: 'ol', result: namesBoth },
  {
    what: 'a disk that is not mounted is noticed without /etc/fstab',
    ...kept,
    files: [],
    record: { path: 'old', mount: '/mnt/disk' },
    result: /had its data in \S+\/old on the disk at \/mnt\/disk, but that path is now on the disk at \//,
  },
  {
    what: 'a link that leads elsewhere is noticed',
    ...kept,
    files: [log('first'), 'second/', 'old>second'],
    record: { path: 'first', mount: '/' },
    result: /has its data in \S+\/first, but \S+\/old now leads to \S+\/second/,
  },
  {
    what: 'two names of one directory are refused',
    planned: 'old,new',
    files: [log('old'), 'new>old'],
    result: /cannot use \S+\/new, which is the same directory as \S+\/old/,
  },
  { what: 'a temporary directory is refused', planned: 'old,tmp/new', files: [], result: /temporary files/ },
];

export const directoryHost = (index: number): string => `directory-${index}-host`;

/** Writes the hosts, and returns their inventory group. */
export function writeDirectories(folder: string): string {
  const hosts = directoryCases.map((each, index) => {
    const { node = 'broker-1', installed = 'old', planned = 'new', record, givenUp } = each;
    const root = join(folder, String(index));
    const pathsOf = (names: string): string[] => names.split(',').map((name) => join(root, name));
    const key = node === 'coordinator' ? 'data.dir' : 'log.dirs';
    const files = [...each.files, `etc/naru/${node}.properties=${key}=${pathsOf(installed)}\n`];
    const places = { [join(root, 'old')]: record && { ...record, path: join(root, record.path) } };
    if (record !== undefined) files.push(`etc/naru/directories.json=${JSON.stringify(places)}`);
    for (const file of files) write(root, file);
    const variables = {
      common_root: root,
      node_dirs: { [node]: pathsOf(planned) },
      give_up_dirs: givenUp === undefined ? [] : pathsOf(givenUp),
    };
    const assignments = Object.entries(variables).map(([name, value]) => `${name}='${JSON.stringify(value)}'`);
    return `${directoryHost(index)} ${assignments.join(' ')}`;
  });
  return ['[directories]', ...hosts, ''].join('\n');
}

function write(root: string, file: string): void {
  const [, name = '', kind, rest = ''] = /^([^=>]*)([=>])?(.*)$/s.exec(file) ?? [];
  const path = join(root, name);
  mkdirSync(kind === undefined ? path : dirname(path), { recursive: true });
  if (kind === '=') writeFileSync(path, rest);
  if (kind === '>') symlinkSync(rest, path);
}
