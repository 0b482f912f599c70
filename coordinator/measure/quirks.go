package measure

import (
	"slices"
	"strings"

	"busbw/reports/record"
)

// lostWorkerTexts are parts of the errors that releases up to 133c6168 stored as the result of a setting although a
// worker was lost or busy. Their records say so in no other way.
var lostWorkerTexts = [...]string{
	"its worker ended the connection",
	"its worker does not listen any more",
	"its worker does not answer",
	"its worker does not know this coordinator",
	"cannot reach its worker",
	"another process answers at its address",
	"no route to it",
	"no heartbeat for",
	"the worker is stopping",
	"its coordinator was silent",
	"use --wait-busy",
}

// blamesSettingForLostWorker reports whether a record of a sweep holds such an error.
func blamesSettingForLostWorker(r record.Result) bool {
	isOld := r.Error != "" && r.CheckMethod() != nil
	return isOld && slices.ContainsFunc(lostWorkerTexts[:], func(text string) bool { return strings.Contains(r.Error, text) })
}
