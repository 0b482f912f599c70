// Package cables builds a cable map: which port of which node is connected to which switch port. It combines the
// fabric's view (ibnetdiscover, iblinkinfo, LLDP) with the nodes' own view of their NICs. It finds miswired, slow
// and missing cables, and the changes since the previous map.
//
// Only FarEnds accesses the fabric itself: it reads the error counters of the switches for an acceptance.
//
// This package is not API.
package cables
