// Package conclusion turns results and findings into the few lines that end a command's output and begin a report:
// validation, speed, limit, findings and the next step.
package conclusion
