// Package render writes results and findings as text tables, CSV, nccl-tests output, JUnit, Prometheus, Markdown,
// HTML and Chrome traces. It displays verdicts; packages conclusion and straggler make them.
package render
