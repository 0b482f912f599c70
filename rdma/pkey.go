package rdma

import (
	"fmt"

	"busbw/collectives/ncclenv"
)

// SamePartition reports whether an entry of a P_Key table belongs to the partition of a key. Bit 15 is only the
// kind of membership, and an empty entry belongs to none.
func SamePartition(entry uint16, key int) bool {
	return entry&0x7fff != 0 && int(entry&0x7fff) == key&0x7fff
}

// pickPKey returns the index into a port's P_Key table that its queue pairs use. Like NCCL 2.32, it takes the first
// entry of the partition NCCL_IB_PKEY_VALUE, even that of a limited member.
func pickPKey(p Port, s ncclenv.IB) (int, error) {
	if s.PKeyValue <= 0 {
		return s.PKey, nil
	}
	for i, entry := range p.PKeys {
		if SamePartition(entry, s.PKeyValue) {
			return i, nil
		}
	}
	return 0, fmt.Errorf("%w: the port is not in partition %#04x (NCCL_IB_PKEY_VALUE)", ErrSetting, s.PKeyValue)
}
