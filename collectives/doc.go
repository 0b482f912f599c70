// Package collectives executes collective operations. It compiles a schedule into a Program for one Rank, and runs
// that over shared memory (Hub), a Link to other processes, or a Device. It knows nothing of clusters, device
// drivers or results.
//
// The packages below it are:
//   - schedule: operations, algorithms and their closed-form estimates.
//   - sim: the correctness proof and the alpha-beta simulation of a schedule.
//   - transport and transport/tcp: the Link interface, and its TCP implementation.
//   - reduce: element types, reduction kernels and validation patterns.
//   - host: host buffers, CPU affinity, caches and memory bandwidth.
//   - ncclenv: the table of NCCL's environment variables.
//   - linktest: the conformance suite for links and devices.
//
// Terms used here: a local rank is a team member in this process. A task is one pass over memory that copies or
// combines chunks. An eager message is a small chunk that is copied into a slot of the sender's control block, so
// that the sender need not wait for the receiver.
//
// # Ranks and memory
//
// On the native engine, the ranks of a node are threads of one process. They read each other's buffers directly.
// Between processes, data goes over a Link.
//
//   - Progress: each rank publishes one word, the number of steps that it has done. Its readers know from the schedule
//     which data that makes readable.
//   - Programs: a schedule is compiled for each rank and size, and one interpreter runs the programs. A chunk of a few
//     bytes is an eager message: it is copied next to the progress word, so its sender need not wait.
//   - Tasks: a reduction and the sends of its result are fused into one task, which reads every source and writes every
//     destination once. A waiting rank helps with a task, unless each rank has its own and the data fits the caches.
//   - More ranks than CPUs: a waiting rank steals the ready steps of others, so that a hop does not cost a context
//     switch. Nodes that share CPUs request time slices of 100 µs (Linux 6.12 and later), so that a message waits less
//     for other work.
//
// # GPU memory
//
// In GPU memory the executor runs the same programs. Each task is queued on the rank's stream ([Device]), as one kernel
// that reads every source, peers' memory included, or as a copy by the copy engines.
//
// A rank's progress word then means queued, not finished. A rank records an event after its work, and a waiting rank's
// stream waits for the event of the step that it needs. A stream waits only for events that are already recorded, never
// for the network, so it cannot deadlock.
//
// With -z 0 or -m, a collective starts while earlier ones are still queued. Each run then marks its start and end, so
// that peers use a buffer only after the earlier runs. Timed events give the samples; at most 1024 are outstanding.
// Between nodes a rank's thread feeds the NIC, so it cannot queue beyond its own sends. The marks cost driver calls,
// so a small AllReduce takes longer with -z 0 than if each is waited for.
//
// A task costs a GPU about 5 µs (an empty launch on an H200). So pipelines get larger pieces than on CPUs, and the
// small tasks of a ring's round are fused into one kernel. If all ranks of a group share a process, sizes up to 4 MiB
// are recorded as one CUDA graph, which the first rank replays; --no-graph disables that. A direct broadcast or reduce
// of 128 KiB or more is sliced, so that no GPU sends or receives more than the buffer.
package collectives
