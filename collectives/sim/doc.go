// Package sim executes schedules symbolically, without data. Check proves that a schedule is correct and free of
// deadlocks. Simulate predicts its time on a schedule.Fabric with the alpha-beta model.
//
// This package is not API. Other programs use package collectives.
package sim
