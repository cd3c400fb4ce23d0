#!/usr/bin/env node
':' //; exec node "$0" "$@"
import { launch } from '../launcher/launch.mjs';
await launch('share-groups');
