import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { mutants } from '../../tests/simulation/mutants/mutants.ts';
import { repositoryFiles } from '../repository-files.ts';
import { cataloguePath, rowsCitedIn } from '../tidy/catalogue-rows.ts';

/** Documented behaviour, and requests that do not exist. */
const withoutCode = [14, 19];

/** Sources, and the scenarios of Raft. */
const citingFile = /\.ts$|^packages\/raft\/.*\.txt$/;
/** In Connect and its tests, "row 1" is a row of a table. */
const notCiting = /^(?:services|tests)\/connect\/|^tests\/simulation\/mutants\//;
const guarding = /\.test\.ts$|^tests\/|\/testing\//;

/** `### Row 57: torn tail or corruption`, up to the end of its fields. */
const rowSection = /^### Row (\d+): .*\n(?:(?!#|- ).*\n)*(?:(?:- | {2}).*\n)*/gm;
const generatedField = /^- \*\*(?:Code|Guard):\*\* .*\n(?: {2}.*\n)*/gm;

/** Writes the fields "Code" and "Guard" of each row, from the files and mutants that cite it. */
export function cataloguePage(root: string): [path: string, content: string] {
  const read = (path: string): string => readFileSync(join(root, path), 'utf8');
  const citations = repositoryFiles(root, ['packages', 'services', 'tests'])
    .filter((path) => citingFile.test(path) && !notCiting.test(path))
    .map((path) => ({ path, rows: rowsCitedIn(read(path)) }));
  let row = 0;
  const page = read(cataloguePath).replace(rowSection, (section: string, number: string) => {
    if (Number(number) !== ++row) throw new Error(`${cataloguePath} has row ${number} in the place of row ${row}`);
    if (!/^- \*\*Source:.*^- \*\*Rule:/ms.test(section))
      throw new Error(`row ${row} of ${cataloguePath} needs the fields Source and Rule`);
    const citing = citations.filter(({ rows }) => rows.includes(row)).map(({ path }) => path);
    return section.replace(generatedField, '') + fieldsOf(row, citing);
  });
  return [cataloguePath, page];
}

function fieldsOf(row: number, citing: readonly string[]): string {
  const own = mutants.filter(({ guard }) => rowsCitedIn(guard).includes(row));
  const paths = [...new Set([...citing, ...own.flatMap(({ file, test = file }) => [file, test])])].sort();
  const code = withoutCode.includes(row) ? ['none'] : paths.filter((path) => !guarding.test(path)).map(spanOf);
  const guards = [
    ...paths.filter((path) => guarding.test(path)).map(spanOf),
    ...own.map(({ name }) => `mutant \`${name}\``),
  ];
  if (code.length === 0) throw new Error(`no source cites row ${row} of ${cataloguePath}: cite it in a comment`);
  if (guards.length === 0) throw new Error(`no test or mutant cites row ${row} of ${cataloguePath}`);
  return fieldOf('Code', code) + fieldOf('Guard', guards);
}

function spanOf(path: string): string {
  return `\`${path.replace(/^(?:packages|services)\//, '').replace('/src/', '/')}\``;
}

function fieldOf(name: string, items: readonly string[]): string {
  const lines = `- **${name}:** ${items.join(', ')}`.match(/\S.{0,116}(?:,|$)/g) ?? [];
  return `${lines.join('\n  ')}\n`;
}
