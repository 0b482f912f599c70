// Package verdict decides how a command ends. It combines the judgements of the packages below it into one
// [conclusion.Conclusion], from which the exit status, the closing lines, JUnit and the metrics all follow.
// A command prints it, and adds nothing. [OfRun] and [OfFiles] list the rules in their order, and share those for measurements,
// so a run, a report on its file and an import agree. Only busbw pairs stores its profile; the report on another command needs
// --profile again.
//
// A rule proposes its next step with a kind, and the list of [conclusion.StepKind] says which wins. For the first line, the order
// of the rules matters, because the first failure stays the headline: wrong data and failed tests, then --min, the profile,
// changes over time, and checks. An incomplete run never passes, and a pass names what it does not cover.
package verdict
