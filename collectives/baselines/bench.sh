#!/bin/bash
# bench.sh BUSBW [run_peers.sh options] runs busbw and other libraries in turn on this machine. It prints their times,
# then a table of ratios: the best other library's time over that of busbw, and of a bare exchange (bare.c).
# A time is the median over runs of each run's median. With -p "", the bare exchange is the baseline.
# docs/evidence/speed.md quotes the ratios of "-n 2 -r 11 -t 0.1" and "-n 4 -r 3". Times are those of the slowest rank, after a barrier.
# All programs reuse their buffers, without huge pages.
# Two differences count against busbw. Its broadcast makes no intermediate copy, so its root waits until all ranks have read the buffer.
# With more ranks than cores, it also counts the wait for a CPU. MPI does neither.
# As root it sets the system's TCP congestion control to Reno while it runs, because busbw selects Reno on loopback.
# BBR, the default of some distributions, paces packets and would slow the others. PEERS_CC=bbr gives them BBR.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
busbw=$(realpath "$1"); shift
tmp=$(mktemp -d) cc=/proc/sys/net/ipv4/tcp_congestion_control; was=$(cat $cc)
trap 'rm -rf "$tmp"; [ ! -w $cc ] || echo "$was" >$cc' EXIT
if [ -w $cc ]; then echo "${PEERS_CC:-reno}" >$cc; else echo "bench.sh: the peers' TCP uses $was: only root can give them Reno" >&2; fi
gcc -O3 -march=native -pthread "$here/bare.c" -o "$tmp/bare"
for kind in sm tcp; do
  printf '%s\tbusbw\t%s-auto\t%s/busbw.sh %s %s @N@ @SIZES@ @COLL@ @T@\n' $kind $kind "$here" "$busbw" $kind
  [ $kind = sm ] && printf '%s\tbusbw\t%s-named\t%s/busbw.sh %s %s @N@ @SIZES@ @COLL@ @T@ ring,tree\n' $kind $kind "$here" "$busbw" $kind
  [ $kind = tcp ] && printf 'tcp\tbare\ttcp-tokens\t%s/bare tokens @N@ @SIZES@ @COLL@ @T@\n' "$tmp"
  printf '%s\tbare\t%s-bare\t%s/bare %s @N@ @SIZES@ @COLL@ @T@\n' $kind $kind "$tmp" $kind
done >"$tmp/ours.tab"
"$here/run_peers.sh" -m p50 -s -A 200 -c "$tmp/ours.tab" "$@" | tee "$tmp/all.csv" || true
echo
awk -F, '
  NR == 1 { next }
  { kind = $2 ~ /^sm/ ? "memory" : "tcp"; k = kind "," $4 "," $3; b = $5 + 0; if (!((k, b) in seen)) { seen[k, b] = 1; sizes[b] = 1 } }
  $1 == "busbw" || $1 == "bare" { n = split($2, w, "-"); row = k "," w[n]; ours[row, b] = $6; rows[row] = k; next }
  !((k, b) in best) || $6 < best[k, b] { best[k, b] = $6; peers = 1 }
  END {
    m = 0; for (s in sizes) order[++m] = s + 0
    for (i = 2; i <= m; i++) { t = order[i]; for (j = i - 1; j > 0 && order[j] > t; j--) order[j + 1] = order[j]; order[j + 1] = t }
    print "time of " (peers ? "the best peer" : "the bare exchange") " / time of the row"
    printf "%-8s %5s %-10s %-7s", "link", "ranks", "op", "busbw"
    for (i = 1; i <= m; i++) printf " %32s", order[i] " B"
    printf "\n"
    for (r in rows) {
      split(r, f, ","); line = sprintf("%-8s %5d %-10s %-7s", f[1], f[2], f[3], f[4])
      for (i = 1; i <= m; i++) { b = order[i]; k = rows[r]
        if (!peers && ((k ",bare", b) in ours)) best[k, b] = ours[k ",bare", b]
        line = line ((r, b) in ours && (k, b) in best ? sprintf(" %5.2f (%9.2f / %9.2f µs)", best[k, b] / ours[r, b], best[k, b], ours[r, b]) : sprintf(" %32s", "-")) }
      print line | "sort"
    }
  }' "$tmp/all.csv"
