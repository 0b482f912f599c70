name: stored
title: learned from known-good results
ranks: 2
warn_percent: 0.0
limits:
- test: all_reduce
  scope: cross
  memory: host
  engine: native
  link: tcp
  ranks: 2
  bytes: 64KiB
  at_least: 0.055
  unit: GB/s
  source: learned from 2 nodes (local0 local1), run b6fdd6ac
- test: all_reduce
  scope: global
  memory: host
  engine: native
  ranks: 4
  bytes: 64KiB
  at_least: 0.0211
  unit: GB/s
  source: learned from 2 nodes (local0 local1), run b6fdd6ac
- test: all_reduce
  scope: intra
  memory: host
  engine: native
  link: memory
  ranks: 2
  bytes: 64KiB
  at_least: 1.62
  unit: GB/s
  source: learned from 2 nodes (local0 local1), run b6fdd6ac
