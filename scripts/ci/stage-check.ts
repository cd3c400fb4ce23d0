import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { hashOf } from '../checks/code-hash.ts';
import { type Check, Suite } from '../checks/record.ts';
import { repositoryFiles } from '../repository-files.ts';
import type { Stage } from './profiles.ts';
import { root } from './programs.ts';
import { isPage } from './selection.ts';

/** A stage starts processes whose inputs cannot be derived from imports, so its result depends on all files. */
export function stageCheck({ command, ignoresPages }: Stage): Check {
  const hash = (): string => {
    const files = repositoryFiles(root).filter(
      (path) => path !== '.ci/checks.jsonl' && !(ignoresPages && isPage(path)),
    );
    return hashOf(files.values().flatMap((path) => [path, readFileSync(join(root, path))]));
  };
  return { suite: new Suite('stages', hash), id: command };
}
