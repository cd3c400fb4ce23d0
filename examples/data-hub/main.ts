/**
 * Runs src/hub.ts on the Node version that the project pins. Node 20 cannot remove types, but it runs a file with any
 * extension as CommonJS. This file must therefore have neither type annotations nor import statements.
 */
const { spawn } = require('node:child_process');

const node = `${__dirname}/../../node_modules/.bin/node`;
const hub = spawn(node, [`${__dirname}/src/hub.ts`, ...process.argv.slice(2)], { stdio: 'inherit' });
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => hub.kill());
hub.on('exit', () => process.exit(hub.exitCode ?? 1));
hub.on('error', () => {
  console.error("data-hub: run 'npm install' in a checkout of Naru first");
  process.exit(1);
});
