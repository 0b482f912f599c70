package main

import (
	"cmp"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"busbw/coordinator/accept"
	"busbw/coordinator/measure"
	"busbw/coordinator/verdict"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/inputs"
	"busbw/reports/record"
	"busbw/worker/capture"
)

const certificateFlag = "--certificate"

// acceptanceToAmend returns the report.json of the only acceptance, if there are other inputs or its certificate is to be written.
func (r *report) acceptanceToAmend(isWritten bool) *inputs.File {
	set := r.set
	i := slices.IndexFunc(set.Files, func(f inputs.File) bool { return len(f.Text.Attachments.Accepted) > 0 })
	if len(set.Attachments.Accepted) != 1 || set.Files[i].Text.Report == nil {
		return nil
	}
	if !isWritten && len(r.filesBeside(&set.Files[i])) == 0 && len(set.Unread) == 0 {
		return nil
	}
	return &set.Files[i]
}

// filesBeside returns the files that were judged, and are not those of an acceptance.
func (r *report) filesBeside(accepted *inputs.File) (paths []string) {
	for _, f := range sliceutil.Pointers(r.set.Files) {
		if !isOfAcceptance(f, accepted) && !(f.Text.IsEmpty() && f.Text.Attachments.Empty()) {
			paths = append(paths, f.Path)
		}
	}
	for _, t := range r.tables {
		paths = append(paths, t.File)
	}
	for _, f := range r.others.files {
		paths = append(paths, f.Path)
	}
	return sliceutil.Filter(sliceutil.Distinct(paths), func(path string) bool { return path != "" })
}

func isOfAcceptance(f, accepted *inputs.File) bool {
	isBeside := f.Text.Own && filepath.Dir(f.Path) == filepath.Dir(accepted.Path)
	return f == accepted || isBeside && len(f.Records) > 0 && f.Records[0].Verb == record.AcceptVerb
}

// amend merges all other inputs into an acceptance, whose conclusion becomes that of the report. ofAll is the conclusion of all
// inputs but the tool output.
func (f *reportFlags) amend(errs io.Writer, r *report, accepted *inputs.File, nodes *verdict.NodeEvidence, captures []capture.File,
	ofAll conclusion.Conclusion,
) error {
	stored := &accepted.Text.Attachments.Accepted[0]
	var results []record.Result
	for _, file := range sliceutil.Pointers(r.set.Files) {
		if isOfAcceptance(file, accepted) {
			results = append(results, record.WithoutRetried(record.WithoutIncidents(file.Records))...)
		}
	}
	amended, err := accept.ParseReport(accepted.Text.Report, stored, results)
	if err != nil {
		return fmt.Errorf("%s: %w", accepted.Path, err)
	}
	if err := r.others.addEvidence(errs, nodes, captures); err != nil {
		ofAll = *verdict.Ended(ofAll, err)
	}
	amended.Amend(verdict.Amendment(stored, &ofAll, nodes, r.filesBeside(accepted)))
	if accepted.Text.Attachments, err = measure.Attachments(amended); err != nil {
		return err
	}
	calls := r.set.Attachments.Calls
	r.set.Attachments = inputs.Attachments(r.set.Files)
	r.set.Attachments.Calls = calls
	r.amended, r.end, r.results.Page = amended, amended.Conclusion, r.set.Attachments
	r.end.Status = accept.DescribeStatuses(amended.Statuses())
	if f.certificate == "" {
		return nil
	}
	if err := measure.WriteCertificate(f.certificate, certificateFlag, amended, filepath.Dir(accepted.Path), results); err != nil {
		return err
	}
	fmt.Fprintf(errs, "reports are in %s\n", textfmt.Printable(f.certificate))
	return nil
}

// addEvidence judges the tool output for an acceptance: that of the fabric for the cluster, and the rest for its nodes.
func (o *otherInputs) addEvidence(errs io.Writer, nodes *verdict.NodeEvidence, captures []capture.File) error {
	var ofFabric, ofNodes []capture.File
	for _, f := range captures {
		if f.IsOfFabric() {
			ofFabric = append(ofFabric, f)
		} else {
			ofNodes = append(ofNodes, f)
		}
	}
	if len(ofFabric) > 0 {
		found, err := o.check.judgeCaptures(errs, o.name, ofFabric)
		if err != nil {
			return err
		}
		nodes.AddFabric(found)
	}
	if !slices.ContainsFunc(ofNodes, func(f capture.File) bool { return f.Err == nil }) {
		return nil
	}
	found, err := o.check.judgeCaptures(errs, o.name, ofNodes)
	if err != nil {
		return err
	}
	path := ofNodes[0].Path // as a name, it matches no node
	nodes.AddChecks(found, cmp.Or(nodes.NodeOfFile(path), path), o.check.loadedProfile)
	return nil
}
