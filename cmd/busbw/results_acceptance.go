package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"

	"busbw/coordinator/accept"
	"busbw/coordinator/verdict"
	"busbw/reports/fmtutil"
	"busbw/reports/inputs"
)

// showAcceptance prints the screen of the acceptance in dir. Its exit status is that of busbw report.
func showAcceptance(out, errs io.Writer, dir string) error {
	loaded, err := inputs.Load([]string{dir})
	if err == nil && len(loaded.Attachments.Accepted) == 0 { // the report of another command
		return renderFiles(out, errs, []string{dir}, fmtutil.TableFormat, false)
	}
	warn(errs, loaded.Warnings)
	if err != nil {
		return err
	}
	text, err := inputs.ReadReportText(dir)
	if err != nil {
		return err
	}
	report, err := accept.ParseReport(text, &loaded.Attachments.Accepted[0], loaded.Results)
	if err != nil {
		return fmt.Errorf("%s: %w", dir, err)
	}
	page := filepath.Join(dir, "report.html")
	if _, err := os.Stat(page); err != nil {
		page = ""
	}
	if err := report.WriteTable(out, page); err != nil {
		return err
	}
	c := verdict.OfFiles([]string{dir}, &loaded, nil).Conclusion
	if report.OK() && !c.OK() { // the files beside the report contradict it
		err = c.Write(out)
	}
	return exitError(&c, err)
}
