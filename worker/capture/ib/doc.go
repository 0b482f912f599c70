// Package ib checks saved output about RDMA ports and their networks, both InfiniBand and RoCE: ibstat, ibv_devinfo,
// rdma link, iblinkinfo, show_gids, perfquery, mlxlink, ethtool, ip and files of /sys/class/infiniband.
//
// Counters are compared by these rules:
//   - The row "port ALL" counts only for counters that no port of the switch shows.
//   - Readings of "perfquery" are compared if they have the same LIDs. Those of sysfs, "rdma statistic" and "ethtool
//     -S" are compared within a node.
package ib
