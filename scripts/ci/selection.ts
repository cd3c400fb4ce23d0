import { readFileSync } from 'node:fs';
import { basename, dirname, join, matchesGlob } from 'node:path';
import { mutants } from '../../tests/simulation/mutants/mutants.ts';
import { repositoryFiles } from '../repository-files.ts';
import { type Area, codeAreas, pageAreas } from './areas.ts';
import { type Stage, selectableStages } from './gates.ts';
import { filesOf } from './imports.ts';
import { programsOfTests, root } from './programs.ts';

export const selectedTests = 'selected-tests';

export function isPage(path: string): boolean {
  return path.startsWith('docs/') || path.endsWith('.md');
}

function isTest(path: string): boolean {
  return path.endsWith('.test.ts');
}

function areasOf(path: string): readonly Area[] {
  if (isTest(path)) return [];
  return (isPage(path) ? pageAreas : codeAreas).filter(({ paths }) => paths.some((glob) => matchesGlob(path, glob)));
}

export function isUnknown(path: string): boolean {
  return !isPage(path) && !isTest(path) && areasOf(path).length === 0;
}

/** The stages that check a change. The quickest come first. */
export function stagesFor(changed: readonly string[], files: readonly string[] = repositoryFiles(root)): Stage[] {
  const names = new Set(changed.flatMap(areasOf).flatMap(({ stages = [] }) => stages));
  if (!changed.every(isPage)) names.add('static');
  const isEverything = changed.some(isUnknown);
  const named = selectableStages.filter(({ name }) => isEverything || names.has(name));
  const tests = testsFor(changed, files.filter(isTest)).filter(
    (test) => !named.some((stage) => stage.files?.includes(test)),
  );
  const mutantNames = mutantsFor(changed, files);
  const targets = fuzzTargetsFor(changed, files);
  return [
    ...named.filter(({ name }) => name === 'static'),
    ...stageOf(selectedTests, 'npx vitest run', tests).map((stage) => ({
      ...stage,
      files: tests,
      programs: programsOfTests(tests),
    })),
    ...named.filter(({ name }) => name !== 'static'),
    ...stageOf('fuzz', 'npm run fuzz -- --untimed --inputs 5000 --seed 1', targets),
    ...stageOf('mutants', 'npm run sim:mutants -- --only', mutantNames, ','),
  ];
}

function stageOf(name: string, command: string, operands: readonly string[], separator = ' '): Stage[] {
  const quoted = operands.map((word) => (/^[\w./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`));
  if (operands.length === 0) return [];
  const description = 'The checks that cover the changed files';
  return [{ name, description, command: `${command} ${quoted.join(separator)}`, minutesMax: 120 }];
}

function testsFor(changed: readonly string[], tests: readonly string[]): string[] {
  const globs = [
    '{scripts,tests}/*',
    ...new Set(changed.flatMap(areasOf).flatMap((area) => area.tests?.map((glob) => `tests/${glob}`) ?? [])),
  ];
  const pages = changed.filter((path) => path.startsWith('docs/'));
  const code = changed.filter((path) => !isPage(path) && !isTest(path) && !isUnknown(path));
  const isAffected = (test: string): boolean => {
    // Every system test imports most of the product, so the areas decide which of them a change of the product needs.
    const paths = test.startsWith('tests/') ? code.filter((path) => path.startsWith('tests/')) : code;
    const imported = paths.length === 0 ? [] : filesOf([test]);
    return paths.some((path) => dirname(path) === dirname(test) || imported.includes(join(root, path)));
  };
  return tests.filter(
    (test) =>
      changed.includes(test) ||
      globs.some((glob) => matchesGlob(test, `${glob}.test.ts`)) ||
      mentions(test, pages) ||
      isAffected(test),
  );
}

/** The mutants whose line, test or definition is in a changed file. */
function mutantsFor(changed: readonly string[], files: readonly string[]): string[] {
  const lists = changed.filter((path) => path.startsWith('tests/simulation/mutants/') && files.includes(path));
  return mutants
    .filter(
      ({ name, file, test = file }) =>
        changed.includes(file) || changed.includes(test) || lists.some((list) => mentions(list, [name])),
    )
    .map(({ name }) => name);
}

/** The targets that have changed, or that import a changed file or package directly. */
function fuzzTargetsFor(changed: readonly string[], files: readonly string[]): string[] {
  const sources = changed.filter((path) => /^(?:packages|services)\/.*\.ts$/.test(path) && !isTest(path));
  const imports = sources.flatMap((path) => [path, path.replace(/^packages\/([^/]+).*/, '@naru/$1')]);
  return files
    .filter((file) => dirname(file) === 'tests/fuzz/targets' && (changed.includes(file) || mentions(file, imports)))
    .map((file) => basename(file, '.ts'));
}

/** Whether a string in a source file ends with one of the texts. */
function mentions(file: string, texts: readonly string[]): boolean {
  const source = readFileSync(join(root, file), 'utf8');
  return texts.some((text) => source.includes(`${text}'`));
}
