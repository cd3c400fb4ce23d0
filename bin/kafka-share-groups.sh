#!/bin/sh
exec "$(dirname "$(readlink -f "$0")")/naru" share-groups "$@"
