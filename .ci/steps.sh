# Sourced by .ci/run and .ci/parts. A failed step does not end the script. At its end, also after a signal, a table gives each
# step's result and times, and the exit code is 1 unless all have passed.
export CI=true # a test that lacks a tool fails
steps=$(mktemp -d)
: >"$steps/table"

# step COMMAND... runs a command, and ends it after STEP_LIMIT. It returns the command's exit code.
step() {
  [ ! -e "$steps/interrupted" ] || return 1
  printf '\n== %s (%(%T)T)\n' "$*" -1
  timed "$@" & # in a process of its own, whose children's CPU time is only that of this step
  wait $!
}

timed() {
  local TIMEFORMAT='%0R %0U %0S' file=$steps/$BASHPID code result=ok wall user system
  { time {
    timeout --verbose -k 10s "$STEP_LIMIT" "$@" 2>&1 & # it has its own process group, and forwards a signal to all of it
    echo $! >"$file.pid"
    wait $!
    code=$?
  }; } 2>"$file.time"
  rm "$file.pid"
  read -r wall user system < <(tail -1 "$file.time")
  [ "$code" = 0 ] || result=FAILED
  printf '%-6s %7d %7d  %s\n' "$result" "$wall" $((user + system)) "$*" >>"$steps/table"
  echo "== $*: $result, $wall s, $((user + system)) s of CPU"
  return "$code"
}

# step_beside is step for a command that runs beside others. It prints the output in one piece.
step_beside() {
  local log=$steps/$BASHPID.log code
  step "$@" >"$log"
  code=$?
  cat "$log"
  return "$code"
}

interrupt() {
  touch "$steps/interrupted"
  cat "$steps"/*.pid 2>/dev/null | xargs -r kill
  exit 1
}

summarize() {
  local code=$?
  wait
  printf '\n%-6s %7s %7s  %s\n' result 'wall, s' 'CPU, s' step
  awk -v wall=$SECONDS '{ print; cpu += $3 } END { printf "%-6s %7d %7d\n", "total", wall, cpu }' "$steps/table"
  ! grep -q ^FAILED "$steps/table" || code=1
  rm -r "$steps"
  exit "$code"
}
trap interrupt INT TERM
trap summarize EXIT
