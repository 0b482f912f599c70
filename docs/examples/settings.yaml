engine: native
base: {NCCL_SOCKET_NTHREADS: 2}          # in every setting, the base too
matrix:                                  # every combination
  NCCL_ALGO: [Ring, Tree]
  NCCL_BUFFSIZE: [1048576, 4194304]
exclude:                                 # combinations to skip
  - {NCCL_ALGO: Tree, NCCL_BUFFSIZE: 1048576}
variants:                                # additional named settings
  - {name: wide, env: {NCCL_MIN_CTAS: 4}}
  - {name: site, file: new.env}          # beside this file; env wins over it
