// Package ib checks saved output about RDMA ports and their networks, both InfiniBand and RoCE: ibstat, ibv_devinfo,
// rdma link, iblinkinfo, show_gids, perfquery, mlxlink, ethtool, ip and files of /sys/class/infiniband.
//
// This package is not API.
package ib
