/**
 * Checks the rules that neither the compiler nor the linter checks. `node scripts/tidy.ts` prints each problem with its
 * fix, and exits with status 1 if there are problems.
 */
import { enableCompileCache } from 'node:module';
import { join } from 'node:path';
import { bareNames } from './tidy/bare-names.ts';
import { missingRows } from './tidy/catalogue-rows.ts';
import { importCircles } from './tidy/import-circles.ts';
import { layering } from './tidy/layering.ts';
import { brokenLinks } from './tidy/links.ts';
import { unportable } from './tidy/portability.ts';
import { missingFiles, missingPages, unknownLabels } from './tidy/references.ts';
import { readRepository } from './tidy/repository.ts';
import { commentWidth, fileSize, functionSize } from './tidy/size.ts';
import { differentVersions } from './tidy/versions.ts';

const root = join(import.meta.dirname, '..');
// The following modules load most of the project's code to find its settings and flags. The cache halves that time.
enableCompileCache(join(root, 'node_modules/.cache/naru'));
const { unknownSettings } = await import('./tidy/settings.ts');
const { declaredFlags, unknownFlags } = await import('./tidy/flags.ts');

const repository = readRepository(root);
const { sources, pages } = repository;
const commands = await declaredFlags();

const problems = [
  ...sources.flatMap(layering),
  ...importCircles(sources),
  ...sources.flatMap(fileSize),
  ...sources.flatMap(functionSize),
  ...sources.flatMap(commentWidth),
  ...missingRows(repository),
  ...unknownLabels(repository),
  ...brokenLinks(repository),
  ...missingFiles(repository),
  ...missingPages(repository),
  ...unportable(repository),
  ...differentVersions(repository),
  ...pages.flatMap(bareNames),
  ...pages.flatMap(unknownSettings),
  ...pages.flatMap((page) => unknownFlags(page, commands)),
];
for (const problem of problems) console.error(problem);
if (problems.length > 0) process.exitCode = 1;
else console.log('tidy');
