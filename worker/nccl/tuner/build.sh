#!/bin/sh
# build.sh OUT compiles the tuner plugin to the file OUT, with the compiler $CC (default: gcc).
set -eu
mkdir -p "$(dirname "$1")"
${CC:-gcc} -O2 -Wall -Wextra -Wno-unused-parameter -fPIC -shared -s -Wl,-z,defs,-z,relro,-z,now -o "$1" "$(dirname "$0")/tuner.c"
chmod 644 "$1"
