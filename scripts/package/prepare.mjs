// npm's `prepare`. It is JavaScript, because it must first find a Node that runs TypeScript.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';

const { npm_package_resolved, npm_config_ignore_scripts, npm_node_execpath = process.execPath } = process.env;
// npm sets this variable when it makes a package, but not for `npm install` in a checkout.
const isPacking = Boolean(npm_package_resolved);

/** @param {string} reason */
function giveUp(reason) {
  console.error(`naru: ${reason}`);
  process.exit(isPacking ? 1 : 0);
}

// npm 10 runs this script despite --ignore-scripts.
if (npm_config_ignore_scripts === 'true') process.exit(0);
if (!existsSync('node_modules/rolldown'))
  giveUp(`the tools that build this package are not installed. Run 'npm install' in ${process.cwd()} first`);
const probe = ['-e', 'process.exit(process.features.typescript ? 0 : 1)'];
const node = [process.execPath, npm_node_execpath].find((path) => spawnSync(path, probe).status === 0);
if (node === undefined)
  giveUp(
    'Node 22.18 or later is needed to build this package, and the one that the project pins could not be installed',
  );
const argv = ['scripts/package/build.ts', ...(isPacking ? [] : ['--checkout'])];
if (spawnSync(node, argv, { stdio: 'inherit' }).status !== 0) giveUp('the package could not be built');
