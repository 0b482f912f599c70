package main

import (
	"fmt"
	"strconv"

	"busbw/reports/record/cmdline"
)

// mpirunWarning returns a warning if this process is the first of several tasks of mpirun, or else "". args lacks the program.
func mpirunWarning(getenv func(string) string, args []string) string {
	for _, names := range []struct{ size, rank string }{
		{"OMPI_COMM_WORLD_SIZE", "OMPI_COMM_WORLD_RANK"}, // Open MPI
		{"PMI_SIZE", "PMI_RANK"},                         // Hydra: MPICH and Intel MPI
		{"MV2_COMM_WORLD_SIZE", "MV2_COMM_WORLD_RANK"},   // MVAPICH2
	} {
		tasks, _ := strconv.Atoi(getenv(names.size))
		if rank, _ := strconv.Atoi(getenv(names.rank)); tasks > 1 && rank == 0 {
			return fmt.Sprintf("each of the %d tasks of mpirun measures only its own machine. To measure between the nodes, "+
				"run this once, without mpirun and with its host list: busbw %s --ssh HOSTS",
				tasks, cmdline.Line(args))
		}
	}
	return ""
}
