/**
 * `npm run release:finish`. Its progress is in the stored results of the gate and in git, so it can be interrupted at
 * any step and repeated.
 */
import { spawnSync } from 'node:child_process';
import { planOf } from '../ci/plan.ts';
import { Results } from '../ci/results.ts';
import { readManifest, root } from '../package/manifest.ts';
import { releasing, stateOf, write } from './notes.ts';
import { ReleaseError, runMain } from './run.ts';
import { git, readSource } from './source.ts';

const help = `Usage: npm run release:finish [-- --since COMMIT]

Runs the stages of the release gate and the search that this commit still lacks, and stops at the first failure.
Then marks the version as released, commits that, packs the release into release/, and tags it. It pushes nothing.
Repeat the command to continue. '.ci/run release --list' shows what is missing.

--since COMMIT   after a late repair: keep the results since this commit of the stages that the repair does not concern`;

const again = 'then repeat npm run release:finish, which continues where it stopped';

function main(): void {
  const [argument, since, ...rest] = process.argv.slice(2);
  if (argument === '--help') return void process.stdout.write(`${help}\n`);
  if (argument !== undefined && (argument !== '--since' || since === undefined || rest.length > 0))
    throw new ReleaseError(`unknown arguments '${process.argv.slice(2).join(' ')}'\n\n${help}`);
  const { version } = readManifest(root);
  const [tag, subject] = [`v${version}`, `Release ${version}`];
  checkCommitted();
  const isTagged = git(['tag', '--list', tag]) !== '';
  if (isTagged && git(['tag', '--list', tag, '--points-at', 'HEAD']) === '')
    throw new ReleaseError(`the tag ${tag} is on another commit: begin the next version with npm version VERSION`);

  if (stateOf(version) === 'begun') {
    // These two would otherwise fail only after the hours of the gate.
    const marks = releasing(version);
    git(['var', 'GIT_COMMITTER_IDENT']);
    const base = since && git(['rev-parse', '--short', '--verify', '--end-of-options', `${since}^{commit}`]).trim();
    passGate(base ? ['release', '--since', base] : ['release']);
    write(marks);
    const body = base
      ? `The release gate has passed since ${base}. The stages that later changes concern\nhave passed on the parent of this commit.`
      : 'The release gate has passed on the parent of this commit.';
    try {
      git(['commit', '--message', subject, '--message', body, '--', ...marks.keys()]);
    } finally {
      git(['checkout', 'HEAD', '--', ...marks.keys()]);
    }
  } else if (git(['log', '-1', '--format=%s']).trim() !== subject) {
    throw new ReleaseError(`${version} is not an unreleased version: begin the next one with npm version VERSION`);
  }

  if (!succeeds(process.execPath, 'scripts/release/main.ts'))
    throw new ReleaseError(`Packing failed. If that needs a commit, first run git reset --keep HEAD~1; ${again}`);
  if (!isTagged) git(['tag', '--annotate', '--message', subject, tag]);
  console.log(`Released ${version}. To start the release workflow: git push --atomic origin HEAD ${tag}`);
}

function passGate(gate: readonly string[]): void {
  // A release must not pass because a program was missing and its tests were skipped. This process needs the setting
  // too, because a stored result with skips counts only under the same setting.
  process.env.NARU_CI_STRICT ??= 'true';
  const failed = (what: string): Error => new ReleaseError(`Nothing is released: ${what}. Repair the cause, ${again}`);
  const missing = (): string[] => new Results(root).missing(planOf(gate).stages);
  if (!succeeds('.ci/run', ...gate, '--fail-fast')) throw failed('the gate has not passed');
  // The time between two turns does not count, so a search can end a few seconds short.
  for (let searches = 0; searches < 2 && missing().length > 0; searches++) {
    const minutes = Math.max(1, new Results(root).searchMinutesLeft());
    if (!succeeds('.ci/run', 'explore', '--minutes', String(minutes))) throw failed('the search has not passed');
  }
  checkCommitted();
  if (missing().length > 0) throw failed(`this commit still needs ${missing().join(', ')}`);
}

function checkCommitted(): void {
  const { changed } = readSource();
  if (changed.length > 0)
    throw new ReleaseError(`a release needs a clean commit: commit or remove ${changed.slice(0, 5).join(', ')}`);
}

function succeeds(program: string, ...argv: string[]): boolean {
  return spawnSync(program, argv, { cwd: root, stdio: 'inherit' }).status === 0;
}

await runMain(main);
