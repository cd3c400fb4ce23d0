#!/bin/sh
# npm's `prepare`. `npm install` in a checkout runs it as well, where nothing has to be built. When npm makes a package, it
# sets npm_package_resolved.
[ -n "$npm_package_resolved" ] || exit 0
# npm 10 runs it despite --ignore-scripts.
[ "$npm_config_ignore_scripts" != true ] || exit 0
if [ ! -d node_modules/rolldown ]; then
  echo "naru: the tools that build this package are not installed. Run 'npm install' in $PWD first" >&2
  exit 1
fi
# Needs a Node that runs TypeScript: npm's own, or else the pinned one.
for node in "$npm_node_execpath" node; do
  "$node" -e 'process.exit(process.features.typescript ? 0 : 1)' 2>/dev/null && exec "$node" scripts/package/prepare.ts
done
echo 'naru: Node 22.18 or later is needed to build this package, and the one that the project pins could not be installed' >&2
exit 1
