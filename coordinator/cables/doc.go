// Package cables builds a cable map: which port of which node is connected to which switch port. It combines the
// fabric's view (ibnetdiscover, iblinkinfo, LLDP) with the nodes' own view of their NICs. It finds miswired, slow
// and missing cables, and the changes since the previous map.
//
// A node with at most half of the usual links is assumed to be of another type, such as storage, unless its name differs from
// the usual ones only in its numbers. Beside gpu01 to gpu15 with eight links, store1 may have two, but gpu16 may not.
//
// A switch whose name is the factory default, or is not unique, gets its GUID appended. If the stored map lacks the GUID, its
// cables are reported as moved once. A switch without a full name in LLDP is listed by its chassis ID.
//
// A NIC without a unique name is named after its switch port (HCA-1@leaf0/4). It has no rail and gets a warning, unless --join
// finds its GUID.
//
// Only FarEnds accesses the fabric itself: it reads the error counters of the switches for an acceptance.
package cables
