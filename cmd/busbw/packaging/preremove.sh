#!/bin/sh
# Stops and disables the service before removal, but not before an upgrade (dpkg passes "upgrade", rpm passes 1).
set -e
case "$1" in upgrade | 1) exit ;; esac
[ ! -d /run/systemd/system ] || systemctl disable --now busbw-worker.service
rm -rf /var/cache/busbw # the service's compiled kernels
