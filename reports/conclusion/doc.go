// Package conclusion turns results and findings into the few lines that end a command's output and begin a report:
// the result, validation, speed, ceiling, findings and the next step. The exit status follows from its list of [Reason].
package conclusion
