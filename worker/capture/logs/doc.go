// Package logs checks saved logs and the settings of a job: kernel logs, NCCL logs, the errors of launchers, Node Health
// Check, resource limits, and handwritten tables of settings.
//
// A node passes on NCCL's log only if its test has results, or if it logged "Init COMPLETE", "Connected all rings" or a later step.
// NCCL logs a channel before it connects, so such a step must follow. The channels of send and receive are exempt, because NCCL
// logs nothing after them. "Destroy COMPLETE" is not required: NCCL 2.30 logs it only if NCCL_DEBUG_SUBSYS includes DESTROY.
//
// A job that never finished connecting leaves its nodes unverified, as does an unknown error that ended it. After an error that
// belongs to no node, such as an unlabeled timeout of PyTorch's watchdog, no node passes. After a lost peer, neither end does.
package logs
